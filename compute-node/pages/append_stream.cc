// See append_stream.h.
#include "compute-node/pages/append_stream.h"

#include <grpcpp/channel.h>
#include <grpcpp/support/proto_buffer_reader.h>

#include <utility>

#include "common/base/coding.h"
#include "common/base/text.h"
#include "common/rpc/status.h"
#include "common/rpc/storage_wire.h"
#include "sextant/v1/storage.pb.h"

namespace sextant::compute {
namespace {

constexpr char kAppendMethod[] = "/sextant.v1.StorageService/Append";

// AppendRequest{bytes batch = 1}, spelt out: the field's tag, its length, and the shared bytes.
grpc::ByteBuffer FrameBatch(const std::shared_ptr<const std::string>& batch) {
  static_assert(v1::AppendRequest::kBatchFieldNumber == 1);
  constexpr char kLengthDelimited = 2;
  std::string prefix(
      1, static_cast<char>(v1::AppendRequest::kBatchFieldNumber << 3 | kLengthDelimited));
  PutVarint(&prefix, batch->size());
  auto* const holder = new std::shared_ptr<const std::string>(batch);
  const grpc::Slice slices[] = {
      grpc::Slice(prefix),
      grpc::Slice(
          const_cast<char*>(batch->data()), batch->size(),
          [](void* held) { delete static_cast<std::shared_ptr<const std::string>*>(held); },
          holder)};
  return grpc::ByteBuffer(slices, 2);
}

grpc::ByteBuffer FrameProbes(const std::vector<protocol::EpochProbe>& probes) {
  v1::AppendRequest request;
  for (const protocol::EpochProbe& probe : probes) rpc::ToProto(probe, request.add_probes());
  const grpc::Slice slice(request.SerializeAsString());
  return grpc::ByteBuffer(&slice, 1);
}

bool ParseResponse(grpc::ByteBuffer* bytes, v1::AppendResponse* response) {
  grpc::ProtoBufferReader reader(bytes);
  return reader.status().ok() && response->ParseFromZeroCopyStream(&reader);
}

}  // namespace

AppendStream::AppendStream(std::shared_ptr<RedoLink> link, Options options, Events events)
    : link_(std::move(link)),
      options_(std::move(options)),
      events_(std::move(events)),
      open_parts_(link_ != nullptr ? 2 : 1) {}

std::shared_ptr<AppendStream> AppendStream::Start(const std::shared_ptr<grpc::Channel>& channel,
                                                  std::shared_ptr<RedoLink> link, Options options,
                                                  Events events) {
  std::shared_ptr<AppendStream> stream(
      new AppendStream(std::move(link), std::move(options), std::move(events)));
  stream->self_ = stream;
  grpc::GenericStub stub(channel);
  stub.PrepareBidiStreamingCall(&stream->context_, kAppendMethod, {}, stream.get());
  // Writes start outside gRPC's callbacks: the hold keeps the call from being done before End().
  stream->AddHold();
  stream->StartRead(&stream->incoming_);
  stream->StartCall();
  if (stream->link_ != nullptr) {
    stream->link_->Start({stream->events_.on_ack, [stream = stream.get()](const absl::Status& why) {
                            stream->End(why);
                            stream->PartOver();
                          }});
  }
  return stream;
}

void AppendStream::Send(std::span<const log::EncodedBatch> batches) {
  if (link_ != nullptr) return link_->Send(batches);
  {
    std::lock_guard lock(mutex_);
    if (is_ending_) return;
    for (const log::EncodedBatch& batch : batches) {
      queue_.push_back(batch.bytes);
      queued_bytes_ += batch.bytes->size();
    }
    WriteNextLocked();
    if (queued_bytes_ <= options_.max_queued_bytes) return;
  }
  End(absl::ResourceExhaustedError(Text(options_.peer,
                                        " is receiving redo too slowly: dropped its stream with ",
                                        options_.max_queued_bytes >> 20, " MiB waiting")));
}

void AppendStream::Send(const protocol::EpochProbe& probe) {
  std::lock_guard lock(mutex_);
  if (is_ending_) return;
  std::erase_if(
      probes_, [&](const auto& older) { return older.room.has_value() == probe.room.has_value(); });
  probes_.push_back(probe);
  WriteNextLocked();
}

void AppendStream::Cancel() { End(absl::CancelledError("stream closed by this side")); }

// gRPC gathers writes that a hint says are not the last for now.
void AppendStream::WriteNextLocked() {
  if (is_writing_ || (probes_.empty() && queue_.empty())) return;
  is_writing_ = true;
  if (!probes_.empty()) {
    outgoing_ = FrameProbes(std::exchange(probes_, {}));
  } else {
    const auto batch = std::move(queue_.front());
    queue_.pop_front();
    queued_bytes_ -= batch->size();
    outgoing_ = FrameBatch(batch);
  }
  grpc::WriteOptions options;
  if (!queue_.empty()) options.set_buffer_hint();
  StartWrite(&outgoing_, options);
}

void AppendStream::OnWriteDone(bool ok) {
  std::lock_guard lock(mutex_);
  if (!ok || is_ending_) return;  // a failed write is followed by a failed read, which ends it
  is_writing_ = false;
  WriteNextLocked();
}

void AppendStream::OnReadDone(bool ok) {
  if (!ok) return End(absl::OkStatus());
  v1::AppendResponse response;
  if (!ParseResponse(&incoming_, &response)) {
    return End(
        absl::DataLossError(Text(options_.peer, " sent an acknowledgement that is malformed")));
  }
  for (const v1::EpochAnswer& answer : response.answers()) {
    events_.on_answer(rpc::FromProto(answer));
  }
  for (const v1::AppendAck& ack : response.acks()) events_.on_ack(rpc::FromProto(ack));
  incoming_.Clear();
  StartRead(&incoming_);
}

void AppendStream::End(absl::Status why) {
  bool is_own = false;
  {
    std::lock_guard lock(mutex_);
    if (std::exchange(is_ending_, true)) return;
    is_own = !why.ok();
    why_ = std::move(why);
    queue_.clear();
    queued_bytes_ = 0;
    probes_.clear();
  }
  // An end that came from the other side brings its own status: cancelling would hide it.
  if (is_own) context_.TryCancel();
  if (link_ != nullptr) link_->End(absl::CancelledError("a parallel stream has ended"));
  RemoveHold();
}

void AppendStream::OnDone(const grpc::Status& status) {
  {
    std::lock_guard lock(mutex_);
    if (why_.ok()) why_ = rpc::FromGrpc(status, options_.peer);
    if (why_.ok()) {
      why_ = absl::UnavailableError(Text(options_.peer, " ended the append stream"));
    }
  }
  PartOver();
}

void AppendStream::PartOver() {
  absl::Status why;
  {
    std::lock_guard lock(mutex_);
    if (--open_parts_ > 0) return;
    why = why_;
  }
  const auto on_end = std::move(events_.on_end);
  // This object, or gRPC's half of it, refers to the channel. It lets go first: whoever hears of
  // the end may destroy the channel, and gRPC must not lose its last reference on one of its own
  // threads.
  self_ = nullptr;
  on_end(why);
}

}  // namespace sextant::compute

// See grpc_redo_source.h.
#include "compute-node/volume/grpc_redo_source.h"

#include <grpcpp/grpcpp.h>

#include <condition_variable>
#include <mutex>
#include <optional>
#include <utility>

#include "common/rpc/redo_wire.h"
#include "common/rpc/status.h"
#include "common/rpc/status_poller.h"
#include "common/rpc/status_wire.h"
#include "compute-node/redo/writer_choice.h"
#include "sextant/v1/redo.grpc.pb.h"

namespace sextant::compute {
namespace {

class GrpcRedoSource final : public RedoSource {
 public:
  explicit GrpcRedoSource(GrpcRedoSourceOptions options) : options_(std::move(options)) {}
  ~GrpcRedoSource() override { Shutdown(); }

  void Open(protocol::FollowHello hello, Events events) override;
  void Report(const protocol::FollowProgress& progress) override;
  void Close() override;
  void Shutdown() override;

 private:
  class Stream;
  using Answers = std::vector<rpc::Answer<v1::ComputeStatus>>;  // by node

  void FollowWriterAmong(const std::vector<ComputeNodeName>& asked, const Answers& answers,
                         const protocol::FollowHello& hello, const Events& events);

  // Counts calls under way; Shutdown waits for them.
  bool Begin() {
    std::lock_guard lock(mutex_);
    if (is_shut_down_) return false;
    ++under_way_;
    return true;
  }
  void End() {
    std::lock_guard lock(mutex_);
    if (--under_way_ == 0) idle_.notify_all();
  }

  const GrpcRedoSourceOptions options_;
  rpc::StatusPoller poller_;
  std::mutex mutex_;
  std::condition_variable idle_;
  int under_way_ = 0;
  bool is_shut_down_ = false;
  std::shared_ptr<Stream> stream_;
};

// One reader's stream as its client has it. Kept by itself until it is done.
class GrpcRedoSource::Stream final
    : public grpc::ClientBidiReactor<v1::FollowRequest, v1::FollowResponse> {
 public:
  static std::shared_ptr<Stream> Make(GrpcRedoSource* owner, std::string writer, Events events) {
    std::shared_ptr<Stream> stream(new Stream(owner, std::move(writer), std::move(events)));
    stream->self_ = stream;
    return stream;
  }

  void Start(const std::shared_ptr<grpc::Channel>& channel, const protocol::FollowHello& hello) {
    stub_ = v1::RedoService::NewStub(channel);
    stub_->async()->Follow(&context_, this);
    rpc::ToProto(hello, request_.mutable_hello());
    is_writing_ = true;
    StartWrite(&request_);
    StartRead(&response_);
    // Progress is sent from outside gRPC's callbacks: the hold keeps the call from being done
    // before the last read is.
    AddHold();
    StartCall();
  }
  void Report(const protocol::FollowProgress& progress) {
    std::lock_guard lock(mutex_);
    next_ = progress;
    WriteLocked();
  }
  void Cancel() { context_.TryCancel(); }

  void OnReadDone(bool ok) override {
    if (!ok) return LetGo();  // OnDone says why
    absl::StatusOr<protocol::FollowMessage> message = rpc::FromProto(std::move(response_));
    if (!message.ok()) return Fail(message.status());
    events_.on_message(*std::move(message));
    response_.Clear();
    StartRead(&response_);
  }
  void OnWriteDone(bool ok) override {
    std::lock_guard lock(mutex_);
    is_writing_ = false;
    is_broken_ |= !ok;
    WriteLocked();
  }
  void OnDone(const grpc::Status& status) override {
    const auto self = std::move(self_);
    {
      std::lock_guard lock(owner_.mutex_);
      if (owner_.stream_ == self) owner_.stream_ = nullptr;
    }
    absl::Status why;
    {
      std::lock_guard lock(mutex_);
      why = error_.ok() ? rpc::FromGrpc(status, writer_) : error_;
    }
    if (why.ok()) why = absl::UnavailableError("the writer ended the redo stream");
    events_.on_end(why);
    owner_.End();
  }

 private:
  Stream(GrpcRedoSource* owner, std::string writer, Events events)
      : owner_(*owner), writer_(std::move(writer)), events_(std::move(events)) {}

  void Fail(absl::Status error) {
    {
      std::lock_guard lock(mutex_);
      error_ = std::move(error);
    }
    Cancel();
    LetGo();
  }
  // No write starts any more.
  void LetGo() {
    {
      std::lock_guard lock(mutex_);
      is_broken_ = true;
    }
    RemoveHold();
  }
  void WriteLocked() {
    if (is_writing_ || is_broken_ || !next_) return;
    request_.Clear();
    rpc::ToProto(*std::exchange(next_, std::nullopt), request_.mutable_progress());
    is_writing_ = true;
    StartWrite(&request_);
  }

  GrpcRedoSource& owner_;
  const std::string writer_;
  const Events events_;
  std::shared_ptr<Stream> self_;
  std::unique_ptr<v1::RedoService::Stub> stub_;
  grpc::ClientContext context_;
  v1::FollowRequest request_;
  v1::FollowResponse response_;
  std::mutex mutex_;  // of what follows
  std::optional<protocol::FollowProgress> next_;
  bool is_writing_ = false;
  bool is_broken_ = false;
  absl::Status error_;
};

void GrpcRedoSource::Open(protocol::FollowHello hello, Events events) {
  if (!Begin()) return;
  const std::vector<ComputeNodeName> nodes = options_.nodes();
  std::vector<std::string> addresses;
  for (const ComputeNodeName& node : nodes) addresses.push_back(node.address);
  poller_.StartAll(
      addresses, rpc::BriefComputeQuery(options_.ask_timeout),
      [this, nodes, hello = std::move(hello), events = std::move(events)](const Answers& answers) {
        FollowWriterAmong(nodes, answers, hello, events);
      });
}

void GrpcRedoSource::FollowWriterAmong(const std::vector<ComputeNodeName>& asked,
                                       const Answers& answers, const protocol::FollowHello& hello,
                                       const Events& events) {
  std::vector<ComputeNodeAnswer> nodes;
  const v1::ComputeStatus* replaced_mirror = nullptr;
  for (size_t i = 0; i < answers.size(); ++i) {
    const v1::ComputeStatus& status =
        answers[i].status.ok() ? *answers[i].status : v1::ComputeStatus::default_instance();
    nodes.push_back({.node = asked[i].node,
                     .is_open_writer = rpc::HasOpenVolume(status),
                     .volume = VolumeId(status.volume()),
                     .epoch = VolumeEpoch(status.epoch())});
    const bool is_replaced = rpc::RoleOf(status) == RoleKind::kMirror && status.replaced_by() != 0;
    if (is_replaced && replaced_mirror == nullptr) replaced_mirror = &status;
  }
  const VolumeId volume = options_.volume != VolumeId() ? options_.volume : hello.volume;
  const auto chosen = ChooseWriter(nodes, volume, hello.epoch);
  if (options_.on_searched) options_.on_searched(chosen ? nullptr : replaced_mirror);
  std::shared_ptr<Stream> stream;
  if (chosen) {
    std::lock_guard lock(mutex_);
    if (!is_shut_down_) stream = stream_ = Stream::Make(this, asked[*chosen].node, events);
  }
  if (stream == nullptr) {
    events.on_end(absl::UnavailableError("waiting for a writer to open the volume"));
    return End();
  }
  events.on_found(asked[*chosen]);
  // On the connection that has just answered: behind a balancer a new one may reach another node.
  stream->Start(poller_.ChannelTo(asked[*chosen].address), hello);
}

void GrpcRedoSource::Report(const protocol::FollowProgress& progress) {
  std::shared_ptr<Stream> stream;
  {
    std::lock_guard lock(mutex_);
    stream = stream_;
  }
  if (stream != nullptr) stream->Report(progress);
}

void GrpcRedoSource::Close() {
  std::shared_ptr<Stream> stream;
  {
    std::lock_guard lock(mutex_);
    stream = stream_;
  }
  if (stream != nullptr) stream->Cancel();
}

void GrpcRedoSource::Shutdown() {
  {
    std::lock_guard lock(mutex_);
    is_shut_down_ = true;
  }
  Close();
  poller_.Shutdown();
  std::unique_lock lock(mutex_);
  idle_.wait(lock, [this] { return under_way_ == 0; });
}

}  // namespace

std::unique_ptr<RedoSource> MakeGrpcRedoSource(GrpcRedoSourceOptions options) {
  return std::make_unique<GrpcRedoSource>(std::move(options));
}

}  // namespace sextant::compute

// See append_mtr_stream.h.
#include "compute-node/service/append_mtr_stream.h"

#include <algorithm>

#include "common/rpc/nothing_done.h"
#include "common/rpc/status.h"
#include "compute-node/service/volume_wire.h"

namespace sextant::server {
namespace {

// Of one message: what is ready beyond that follows in the next.
constexpr size_t kMaxAnswersPerMessage = 4096;

}  // namespace

AppendMtrStream* AppendMtrStream::Start(grpc::CallbackServerContext* context, VolumeUse use,
                                        auth::Login login) {
  std::shared_ptr<AppendMtrStream> stream(new AppendMtrStream(context, std::move(use)));
  stream->self_ = stream;
  stream->may_be_physical_ = auth::CheckMay(login.role, auth::Permission::kUseLog);
  stream->StartSendInitialMetadata();
  stream->StartRead(&stream->requests_);
  stream->backend().calls.Add(stream.get(), std::move(login));
  return stream.get();
}

void AppendMtrStream::OnReadDone(bool ok) {
  // The end of a gRPC call waits for the reactions that are running.
  if (ok && !may_be_physical_.ok() &&
      std::ranges::any_of(requests_.mtrs(), &v1::AppendMtrRequest::physical)) {
    End(may_be_physical_);
  }
  if (ok) Take(BatchOf(requests_), /*bytes=*/0);
  std::lock_guard lock(mutex());
  is_reading_ = false;
  is_read_out_ = !ok;
  Changed();
}

void AppendMtrStream::OnWriteDone(bool ok) {
  std::lock_guard lock(mutex());
  is_writing_ = false;
  if (!ok) is_broken_ = true;
  Changed();
}

void AppendMtrStream::Changed() {
  WriteNext();
  ReadNext();
}

void AppendMtrStream::ReadNext() {
  if (is_reading_ || is_appending() || is_read_out_ || is_ending() || is_finished_) return;
  if (unanswered() >= static_cast<size_t>(backend().options.max_appends_per_stream)) return;
  is_reading_ = true;
  StartRead(&requests_);
}

void AppendMtrStream::WriteNext() {
  if (is_writing_ || is_finished_) return;
  // Nobody listens to a broken stream any more: the answers only have to come in before it may end.
  TakeReady(is_broken_ ? SIZE_MAX : kMaxAnswersPerMessage, &ready_);
  if (!ready_.empty() && !is_broken_) {
    outgoing_.Clear();
    for (const page::AppendAnswer& answer : ready_) ToProto(answer, outgoing_.add_answers());
    is_writing_ = true;
    return StartWrite(&outgoing_);
  }
  if (unanswered() > 0 || !(is_read_out_ || is_ending())) return;
  is_finished_ = true;
  if (is_read_out_) return Finish(grpc::Status::OK);
  rpc::SayNothingWasDone(&context_);
  Finish(rpc::ToGrpc(why_ending()));
}

void AppendMtrStream::OnDone() {
  backend().calls.Remove(this);
  self_ = nullptr;
}

}  // namespace sextant::server

// PacedStream: messages to one client, from a thread that waits until gRPC's flow control has taken
// each. Internal to server/.
//
// So it may read from segments and block, and a slow client holds up nobody.
#pragma once

#include <grpcpp/grpcpp.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/status/status.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status.h"
#include "common/run/thread.h"
#include "compute-node/service/volume_backend.h"

namespace sextant::server {

// Owns itself until gRPC and its thread have let go of it, so no callback waits for that thread.
template <typename Response>
class PacedStream : public grpc::ServerWriteReactor<Response>, private OpenCall {
 public:
  ~PacedStream() override { --streams(); }

  void OnWriteDone(bool ok) override {
    std::lock_guard lock(mutex_);
    is_writing_ = false;
    if (!ok) is_gone_ = true;
    written_.notify_one();
  }
  void OnCancel() override {
    std::lock_guard lock(mutex_);
    is_gone_ = true;
  }
  void OnDone() override {
    use_->calls.Remove(this);
    self_ = nullptr;
  }

  // Once, when it is made, for whoever asked.
  void Begin(auth::Login login) {
    self_.reset(this);
    if (const int limit = use_->options.max_paced_streams; ++streams() > limit) {
      this->Finish(rpc::ToGrpc(absl::ResourceExhaustedError(
          Text("this node serves ", limit, is_consumer_ ? " tails and binlog streams" : " scans",
               " already, which is the limit: retry later"))));
      return;
    }
    has_user_ = !login.user.empty();
    use_->calls.Add(this, std::move(login));
    run::Thread("paced-stream", [self = self_] {
      self->Finish(rpc::ToGrpc(self->Run()));
    }).detach();
  }

 protected:
  PacedStream(grpc::CallbackServerContext* context, VolumeUse use, bool is_consumer = false)
      : use_(std::move(use)), context_(*context), is_consumer_(is_consumer) {}

  // Sends all there is; the stream ends with what it returns. On the stream's thread.
  virtual absl::Status Run() = 0;

  // CANCELLED: the client is gone. Otherwise an error is why this stream has to end.
  absl::Status CheckWanted() {
    std::lock_guard lock(mutex_);
    if (!why_ending_.ok()) return why_ending_;
    return is_gone_ ? absl::CancelledError("the client is gone") : absl::OkStatus();
  }
  // Likewise, when the message has been taken.
  absl::Status Send(const Response& response) {
    if (has_user_) RETURN_IF_ERROR(use_->await_users());
    RETURN_IF_ERROR(CheckWanted());
    std::unique_lock lock(mutex_);
    is_writing_ = true;
    this->StartWrite(&response);
    written_.wait(lock, [this] { return !is_writing_; });
    return is_gone_ ? absl::CancelledError("the client is gone") : absl::OkStatus();
  }

  const VolumeUse use_;

 private:
  void End(const absl::Status& why) override {
    std::lock_guard lock(mutex_);
    why_ending_ = why;
  }
  void Cancel() override { context_.TryCancel(); }
  std::atomic<int>& streams() const {
    return is_consumer_ ? use_->consumer_streams : use_->operation_streams;
  }

  grpc::CallbackServerContext& context_;
  const bool is_consumer_;
  bool has_user_ = false;
  std::shared_ptr<PacedStream> self_;  // from Begin until OnDone
  std::mutex mutex_;                   // of what follows
  run::Condition written_;
  bool is_writing_ = false;
  bool is_gone_ = false;
  absl::Status why_ending_;  // not OK: no more is sent
};

template <typename Stream, typename Request>
Stream* StartPaced(grpc::CallbackServerContext* context, VolumeUse use, const Request& request,
                   auth::Login login) {
  auto* const stream = new Stream(context, std::move(use), request);
  stream->Begin(std::move(login));
  return stream;
}

}  // namespace sextant::server

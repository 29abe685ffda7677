// ResumedStream: a stream of responses that its reader opens again after a failure, and that
// another thread may cancel for good. Internal to client/.
#pragma once

#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/support/async_stream.h>

#include <functional>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "common/rpc/status.h"
#include "common/run/clock.h"

namespace sextant::client {

// `resumed`: of the attempt to open a stream again that had ended with `end`. Only the stream is
// told that its user was removed; a new login is merely wrong.
inline absl::Status ExplainedByEnd(const grpc::Status& end, const absl::Status& resumed) {
  if (!absl::IsUnauthenticated(resumed) || !absl::IsUnauthenticated(rpc::FromGrpc(end, "")))
    return resumed;
  return absl::UnauthenticatedError(end.error_message());
}

template <typename Response>
class ResumedStream {
 public:
  ~ResumedStream() { Drop(); }

  // `call` prepares the stream with a context and a queue. A read that waits calls `should_leave`
  // once a second, and ends the stream if it says so. False: it was cancelled.
  template <typename Call>
  bool Open(const Call& call, std::function<bool()> should_leave) {
    Drop();
    {
      std::lock_guard lock(mutex_);
      if (is_cancelled_) return false;
      context_ = std::make_unique<grpc::ClientContext>();
    }
    stream_ = call(context_.get(), &queue_);
    should_leave_ = std::move(should_leave);
    stream_->StartCall(this);
    has_ended_ = !Await();
    return true;
  }
  // False: it has ended, or is not open.
  bool Read(Response* response) {
    if (stream_ == nullptr || has_ended_) return false;
    stream_->Read(response, this);
    has_ended_ = !Await();
    return !has_ended_;
  }
  // Closes it, and returns how it has ended.
  grpc::Status Drop() {
    if (stream_ == nullptr) return grpc::Status::OK;
    // Cancelling a stream that has ended would replace the node's error by CANCELLED.
    if (!has_ended_) context_->TryCancel();
    should_leave_ = nullptr;
    grpc::Status end;
    stream_->Finish(&end, this);
    Await();
    stream_ = nullptr;
    std::lock_guard lock(mutex_);
    context_ = nullptr;
    return end;
  }

  // --- from any thread
  void Cancel() {
    std::lock_guard lock(mutex_);
    is_cancelled_ = true;
    if (context_ != nullptr) context_->TryCancel();
  }
  bool IsCancelled() const {
    std::lock_guard lock(mutex_);
    return is_cancelled_;
  }

 private:
  // Returns whether the pending operation has succeeded.
  bool Await() {
    void* tag = nullptr;
    for (bool is_ok = false;; check_at_ = run::Now() + absl::Seconds(1)) {
      const auto until = absl::ToChronoTime(absl::Now() + (check_at_ - run::Now()));
      if (queue_.AsyncNext(&tag, &is_ok, until) != grpc::CompletionQueue::TIMEOUT) return is_ok;
      if (should_leave_ != nullptr && should_leave_()) context_->TryCancel();
    }
  }

  grpc::CompletionQueue queue_;
  std::unique_ptr<grpc::ClientAsyncReader<Response>> stream_;
  std::function<bool()> should_leave_;
  Instant check_at_ = run::Now();
  bool has_ended_ = false;  // its last read has failed

  mutable std::mutex mutex_;  // of what follows; only the reader changes context_
  std::unique_ptr<grpc::ClientContext> context_;
  bool is_cancelled_ = false;
};

}  // namespace sextant::client

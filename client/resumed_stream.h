// ResumedStream: a stream of responses that its reader opens again after a failure, and that
// another thread may cancel for good. Internal to client/.
#pragma once

#include <grpcpp/client_context.h>
#include <grpcpp/support/sync_stream.h>

#include <memory>
#include <mutex>

#include "absl/status/status.h"
#include "common/rpc/status.h"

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

  // `call` takes a grpc::ClientContext* and begins the stream. False: it was cancelled.
  template <typename Call>
  bool Open(const Call& call) {
    Drop();
    {
      std::lock_guard lock(mutex_);
      if (is_cancelled_) return false;
      context_ = std::make_unique<grpc::ClientContext>();
    }
    stream_ = call(context_.get());
    has_ended_ = false;
    return true;
  }
  // False: it has ended, or is not open.
  bool Read(Response* response) {
    has_ended_ = stream_ == nullptr || !stream_->Read(response);
    return !has_ended_;
  }
  // Closes it, and returns how it has ended.
  grpc::Status Drop() {
    if (stream_ == nullptr) return grpc::Status::OK;
    // Cancelling a stream that has ended would replace the node's error by CANCELLED.
    if (!has_ended_) context_->TryCancel();
    grpc::Status end = stream_->Finish();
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
  std::unique_ptr<grpc::ClientReader<Response>> stream_;
  bool has_ended_ = false;  // its last read has failed

  mutable std::mutex mutex_;  // of what follows; only the reader changes context_
  std::unique_ptr<grpc::ClientContext> context_;
  bool is_cancelled_ = false;
};

}  // namespace sextant::client

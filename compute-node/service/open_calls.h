// OpenCalls: the streams that work on something that is about to go, so that they can be ended.
//
// Thread-safe. A stream adds itself when it starts and removes itself when gRPC is done with it.
#pragma once

#include <map>
#include <mutex>
#include <utility>

#include "absl/status/status.h"
#include "common/auth/authenticator.h"

namespace sextant::server {

class OpenCall {
 public:
  virtual ~OpenCall() = default;
  // Takes nothing more, and ends with `why` once what it took is answered. May come more than once.
  virtual void End(const absl::Status& why) = 0;
  // Gives up on answers too.
  virtual void Cancel() = 0;
};

class OpenCalls {
 public:
  // `login`: of whom it comes from.
  void Add(OpenCall* call, auth::Login login) {
    std::lock_guard lock(mutex_);
    const auto added = calls_.emplace(call, std::move(login)).first;
    if (!why_.ok()) call->End(why_);
    RevokeIfOver(*added);
  }
  void Remove(OpenCall* call) {
    std::lock_guard lock(mutex_);
    calls_.erase(call);
  }
  // Ends those that there are and those that are added later. The lock is held throughout: a call
  // that ends meanwhile waits in Remove, so that it is there to be ended.
  void EndAll(const absl::Status& why) {
    std::lock_guard lock(mutex_);
    why_ = why;
    for (const auto& [call, login] : calls_) call->End(why);
  }
  // Who knows which users are let in; null, as at first: all are. Outlives the calls.
  void SetAuthenticator(const auth::Authenticator* authenticator) {
    std::lock_guard lock(mutex_);
    authenticator_ = authenticator;
  }
  // Ends those whose users are no longer let in.
  void EndRevoked() {
    std::lock_guard lock(mutex_);
    for (const auto& entry : calls_) RevokeIfOver(entry);
  }
  void CancelAll() {
    std::lock_guard lock(mutex_);
    for (const auto& [call, login] : calls_) call->Cancel();
  }

 private:
  using Entry = std::pair<OpenCall* const, auth::Login>;
  void RevokeIfOver(const Entry& entry) {
    if (authenticator_ == nullptr) return;
    const absl::Status still = authenticator_->Check(entry.second);
    if (!still.ok()) entry.first->End(still);
  }

  std::mutex mutex_;
  const auth::Authenticator* authenticator_ = nullptr;
  std::map<OpenCall*, auth::Login> calls_;
  absl::Status why_;  // not OK: all end
};

}  // namespace sextant::server

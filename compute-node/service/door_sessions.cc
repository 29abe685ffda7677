// See door_sessions.h.
#include "compute-node/service/door_sessions.h"

#include <mutex>
#include <optional>
#include <utility>

#include "common/base/status.h"
#include "compute-node/sql/sql_error.h"

namespace sextant::server {
namespace {

using ExecutorUse = Attachment<sql::SqlExecutor>::Use;

class DoorSession final : public frontend::SqlSession,
                          public std::enable_shared_from_this<DoorSession>,
                          private OpenCall {
 public:
  DoorSession(ExecutorUse use, std::shared_ptr<sql::Session> session, auth::Login login,
              OpenCalls* sessions)
      : sessions_(*sessions),
        role_(login.role),
        use_(std::move(use)),
        session_(std::move(session)) {
    sessions_.Add(this, std::move(login));
  }
  ~DoorSession() override {
    sessions_.Remove(this);
    LetGo();
  }

  void Execute(sql::Request request, std::shared_ptr<sql::ResponseSink> sink,
               std::function<void()> finished) override {
    request.role = role_;
    std::shared_ptr<sql::Session> session;
    absl::Status why;
    {
      std::lock_guard lock(mutex_);
      why = why_ended_;
      if (why.ok()) session = session_;
      is_busy_ = session != nullptr;
    }
    if (session == nullptr) {
      sql::Response refused{.id = request.id, .is_last = true};
      refused.error = sql::ErrorFromStatus(why, /*is_retriable=*/true);
      return sink->Send(std::move(refused), [finished = std::move(finished)](bool) { finished(); });
    }
    session->Execute(std::move(request), std::move(sink),
                     [self = shared_from_this(), finished = std::move(finished)] {
                       self->TurnOver();
                       finished();
                     });
  }

  void Cancel() override {
    std::lock_guard lock(mutex_);
    if (session_ != nullptr) session_->Cancel();
  }

  absl::Status why_ended() const override {
    std::lock_guard lock(mutex_);
    return why_ended_;
  }

 private:
  // --- OpenCall: once the request under way is answered
  void End(const absl::Status& why) override {
    {
      std::lock_guard lock(mutex_);
      why_ended_ = why;
      if (is_busy_) return;
    }
    LetGo();
  }

  void Revoke(const absl::Status& why) override {
    Cancel();
    End(why);
  }

  void TurnOver() {
    {
      std::lock_guard lock(mutex_);
      is_busy_ = false;
      if (why_ended_.ok()) return;
    }
    LetGo();
  }

  void LetGo() {
    std::shared_ptr<sql::Session> session;
    std::optional<ExecutorUse> use;  // until the session is closed
    {
      std::lock_guard lock(mutex_);
      session = std::exchange(session_, nullptr);
      if (use_.has_value()) use.emplace(*std::move(use_));
      use_.reset();
    }
    if (session != nullptr) session->Close();
  }

  OpenCalls& sessions_;
  const auth::Role role_;
  mutable std::mutex mutex_;  // of what follows
  std::optional<ExecutorUse> use_;
  std::shared_ptr<sql::Session> session_;  // null: over
  bool is_busy_ = false;
  absl::Status why_ended_;
};

}  // namespace

absl::StatusOr<std::shared_ptr<frontend::SqlSession>> DoorSessions::Open(std::string client,
                                                                         auth::Login login) {
  ASSIGN_OR_RETURN(ExecutorUse use, service_.executor().Take());
  ASSIGN_OR_RETURN(std::shared_ptr<sql::Session> session, use->OpenSession(std::move(client)));
  return std::make_shared<DoorSession>(std::move(use), std::move(session), std::move(login),
                                       &service_.sessions());
}

}  // namespace sextant::server

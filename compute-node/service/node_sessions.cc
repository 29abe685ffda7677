// See node_sessions.h.
#include "compute-node/service/node_sessions.h"

#include <optional>
#include <utility>

#include "common/base/status.h"

namespace sextant::server {
namespace {

// Keeps the executor attached for as long as the session is open on it.
class NodeBackend final : public sql::SessionBackend {
 public:
  NodeBackend(Attachment<sql::SqlExecutor>::Use use, std::shared_ptr<sql::Session> session)
      : use_(std::move(use)), session_(std::move(session)) {}
  ~NodeBackend() override { session_->Close(); }

  void Execute(sql::Request request, std::shared_ptr<sql::ResponseSink> sink,
               std::function<void()> finished) override {
    session_->Execute(std::move(request), std::move(sink), std::move(finished));
  }
  void Cancel(const absl::Status& why) override { session_->Cancel(why); }
  void Interrupt(const absl::Status& why) override { session_->Interrupt(why); }
  std::optional<absl::Duration> write_lock_time() const override {
    return session_->write_lock_time();
  }

 private:
  const Attachment<sql::SqlExecutor>::Use use_;
  const std::shared_ptr<sql::Session> session_;
};

}  // namespace

absl::Duration NodeSessions::default_time_limit() {
  const auto use = executor_.Take();
  return use.ok() ? (*use)->options().max_execution_time : absl::ZeroDuration();
}

bool NodeSessions::is_read_only() {
  const auto use = executor_.Take();
  return !use.ok() || (*use)->options().is_read_only;
}

absl::StatusOr<std::shared_ptr<sql::SessionBackend>> NodeSessions::OpenBackend(
    const sql::SessionClient& client, bool is_counted) {
  ASSIGN_OR_RETURN(auto use, executor_.Take());
  ASSIGN_OR_RETURN(auto session, use->OpenSession(client.address, is_counted));
  return std::make_shared<NodeBackend>(std::move(use), std::move(session));
}

}  // namespace sextant::server

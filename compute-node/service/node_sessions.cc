// See node_sessions.h.
#include "compute-node/service/node_sessions.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <optional>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "shards/router/router_backend.h"

namespace sextant::server {
namespace {

// Keeps the executor attached for as long as the session is open on it. Its requests run there,
// or on a router if the database is sharded.
class NodeBackend final : public sql::SessionBackend {
 public:
  // `routers` may be null.
  NodeBackend(Attachment<sql::SqlExecutor>::Use use, std::shared_ptr<sql::Session> session,
              shard::RouterBackends* routers, const sql::SessionClient& client)
      : use_(std::move(use)), session_(std::move(session)), routers_(routers), client_(client) {
    if (routers_ == nullptr) return;
    is_routed_ = use_->is_sharded();
    session_->SetRoute([this](sql::Request request, std::shared_ptr<sql::ResponseSink> sink,
                              std::function<void()> finished) {
      is_routed_ = true;
      ExecuteOnRouter(std::move(request), std::move(sink), std::move(finished));
    });
  }
  ~NodeBackend() override { session_->Close(); }

  void Execute(sql::Request request, std::shared_ptr<sql::ResponseSink> sink,
               std::function<void()> finished) override {
    if (request.shard.has_value()) {
      if (client_.login.role != auth::Role::kAdmin) {
        return Refuse(request, sink, finished,
                      absl::PermissionDeniedError("only an admin may address a single shard: give "
                                                  "the router an admin's login"));
      }
    } else if (std::ranges::any_of(request.statements, IsOfRouter)) {
      return Refuse(request, sink, finished,
                    absl::InvalidArgumentError("orders and steps are for one shard: set `shard`"));
    } else if (NeedsRouter(request)) {
      return ExecuteOnRouter(std::move(request), std::move(sink), std::move(finished));
    }
    session_->Execute(std::move(request), std::move(sink), std::move(finished));
  }
  void Cancel(const absl::Status& why) override {
    session_->Cancel(why);
    std::lock_guard lock(mutex_);
    why_cancelled_ = why;
    if (router_ != nullptr) router_->Cancel(why);
  }
  void Interrupt(const absl::Status& why) override {
    session_->Interrupt(why);
    std::lock_guard lock(mutex_);
    if (router_ != nullptr) router_->Interrupt(why);
  }
  std::optional<absl::Duration> write_lock_time() const override {
    return session_->write_lock_time();
  }
  sql::LockWaits lock_waits() const override { return session_->lock_waits(); }

 private:
  bool NeedsRouter(const sql::Request& request) const {
    if (routers_ == nullptr) return false;
    return is_routed_ || (router_ != nullptr && router_->in_transaction()) ||
           shard::RouterBackends::IsNeededFor(request);
  }

  // This node cannot see whether a shard makes the request wait, so it counts as a waiter all
  // along.
  void ExecuteOnRouter(sql::Request request, std::shared_ptr<sql::ResponseSink> sink,
                       std::function<void()> finished) {
    std::atomic<size_t>* const waiters = &use_->lock_waiters().of_shards;
    ++*waiters;
    auto done = [waiters, finished = std::move(finished)] {
      --*waiters;
      finished();
    };
    ShardRouter()->Execute(std::move(request), std::move(sink), std::move(done));
  }

  std::shared_ptr<shard::RouterBackend> ShardRouter() {
    std::lock_guard lock(mutex_);
    if (router_ != nullptr) return router_;
    router_ = routers_->Open(client_);
    if (why_cancelled_.has_value()) router_->Cancel(*why_cancelled_);
    return router_;
  }

  static bool IsOfRouter(const sql::Statement& statement) {
    return statement.orders != nullptr || statement.step != nullptr;
  }

  static void Refuse(const sql::Request& request, const std::shared_ptr<sql::ResponseSink>& sink,
                     const std::function<void()>& finished, const absl::Status& why) {
    sink->Send({.id = request.id,
                .error = sql::ErrorFromStatus(why, /*is_retriable=*/false),
                .is_last = true},
               [sink, finished](bool) { finished(); });
  }

  const Attachment<sql::SqlExecutor>::Use use_;
  const std::shared_ptr<sql::Session> session_;
  shard::RouterBackends* const routers_;
  const sql::SessionClient client_;
  bool is_routed_ = false;

  std::mutex mutex_;  // of what follows; a request reads them without it
  std::shared_ptr<shard::RouterBackend> router_;
  std::optional<absl::Status> why_cancelled_;
};

}  // namespace

absl::Duration NodeSessions::default_time_limit() {
  const auto use = executor_.Take();
  return use.ok() ? (*use)->options().max_execution_time : absl::ZeroDuration();
}

// It names no user and no statement, because the status may be read without a login.
std::string NodeSessions::DescribeLongHold() const {
  constexpr absl::Duration kLongHold = absl::Seconds(1);
  const auto use = executor_.Take();
  if (!use.ok() || (*use)->write_lock().held_time() < kLongHold) return "";
  const std::optional<sql::SessionInfo> holder = FindWriteLockHolder();
  if (!holder.has_value()) return "";
  const size_t waiters = (*use)->lock_waiters().of_write_lock;
  return Text("session ", holder->client.session_id, " ", holder->DescribeHold(),
              holder->state == sql::SessionInfo::kIdleInTransaction ? ", idle" : "",
              waiters == 0 ? "" : Text(", ", waiters, " waiting"));
}

bool NodeSessions::is_read_only() {
  const auto use = executor_.Take();
  return !use.ok() || (*use)->options().is_read_only;
}

// Between two roles no statement runs.
auth::Target NodeSessions::served_target() {
  const auto use = executor_.Take();
  return use.ok() ? TargetOf(**use) : auth::Target::kAny;
}

absl::StatusOr<std::shared_ptr<sql::SessionBackend>> NodeSessions::OpenBackend(
    const sql::SessionClient& client, bool is_counted) {
  ASSIGN_OR_RETURN(auto use, executor_.Take());
  ASSIGN_OR_RETURN(auto session, use->OpenSession(client.address, is_counted));
  return std::make_shared<NodeBackend>(std::move(use), std::move(session), routers_, client);
}

void NodeSessions::CancelRouters(const absl::Status& why) {
  if (routers_ != nullptr) routers_->CancelAll(why);
}

}  // namespace sextant::server

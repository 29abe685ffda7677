// NodeSessions is the session registry of a compute node. Its sessions run on the SQL executor of
// the node's present role.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "compute-node/service/attachment.h"
#include "compute-node/service/database_users.h"
#include "compute-node/sql/executor.h"
#include "sql/session/session_registry.h"

namespace sextant::shard {
class RouterBackends;
}  // namespace sextant::shard

namespace sextant::server {

class NodeSessions final : public sql::SessionRegistry {
 public:
  // Both outlive this object. `users` may be null.
  NodeSessions(Attachment<sql::SqlExecutor>* executor, DatabaseUsers* users)
      : executor_(*executor), users_(users) {}

  // Before the first session. Without routers, every request runs on this node's own volume.
  void SetRouters(shard::RouterBackends* routers) { routers_ = routers; }
  // Likewise. The node is a read-only reader.
  void ServeReadOnlyLogins() { reader_target_ = auth::Target::kReadOnly; }
  auth::Target TargetOf(const sql::SqlExecutor& executor) const {
    return executor.options().is_read_only ? reader_target_ : auth::Target::kPrimary;
  }
  void CancelRouters(const absl::Status& why);

  absl::Status CheckServing() override { return executor_.Take().status(); }
  bool is_sharded() {
    const auto use = executor_.Take();
    return use.ok() && (*use)->is_sharded();
  }
  absl::Duration default_time_limit() override;
  bool is_read_only() override;
  // For the status. Empty unless a session has held the write lock for a second.
  std::string DescribeLongHold() const;

 private:
  absl::StatusOr<std::shared_ptr<sql::SessionBackend>> OpenBackend(const sql::SessionClient& client,
                                                                   bool is_counted) override;
  bool AreUsersCurrent() override { return users_ == nullptr || users_->AreCurrent(); }
  void WhenUsersAreCurrent(const std::function<void(absl::Status)>& done) override {
    users_ != nullptr ? users_->WhenCurrent(done) : done(absl::OkStatus());
  }
  bool HadTables() const override { return users_ == nullptr || users_->had_tables(); }
  absl::Status CheckNoImport() const override { return users_->CheckNoImport(); }
  auth::Target served_target() override;
  bool WasRemoved(const std::string& user) const override {
    return users_ != nullptr && users_->WasRemoved(user);
  }

  Attachment<sql::SqlExecutor>& executor_;
  DatabaseUsers* const users_;
  shard::RouterBackends* routers_ = nullptr;
  auth::Target reader_target_ = auth::Target::kReplica;
};

}  // namespace sextant::server

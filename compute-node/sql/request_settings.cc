// The part of RequestRun that concerns the settings of the database.
#include "common/auth/role.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/request_run.h"
#include "sql/request/database_settings.h"

namespace sextant::sql {

// A read does not depend on the settings, and so does not pay for the look.
bool RequestRun::RefreshSettings(StatementKind kind) {
  const bool depends = kind.needs_writer ? kind.verb != Verb::kCommit
                                         : kind.verb == Verb::kPragma || kind.verb == Verb::kCall;
  const int rc = depends ? connection().RefreshFacts(Connection::AsOf::kNewest) : SQLITE_OK;
  if (rc == SQLITE_OK) return true;
  FailToPrepare(rc);
  if (WouldBegin(kind)) NoteNotBegun();
  return false;
}

Task<bool> RequestRun::RunAlterDatabase(std::string_view assignments) {
  if (session_.why_rolled_back().has_value()) co_return RefuseRolledBack();
  // A router changes the settings of all shards in one transaction.
  const bool is_routed =
      connection().in_transaction() && request_.statements[statement_index_].orders != nullptr;
  absl::StatusOr<SettingChanges> changes = ParseSettingChanges(assignments);
  if (request_.role != auth::Role::kAdmin) {
    changes = absl::PermissionDeniedError("this user may not change settings: log in as an admin");
  } else if (connection().volume_file() == nullptr) {
    changes = absl::UnimplementedError("binlog mode has no database settings");
  } else if (connection().in_transaction() && !is_routed) {
    changes = absl::InvalidArgumentError("settings cannot change in a transaction: end it first");
  }
  if (!changes.ok()) co_return Fail(ErrorFromStatus(changes.status(), /*is_retriable=*/false));
  if (is_routed && RefusesWriting()) co_return false;
  Task<bool> begun = !is_routed      ? RunControl("BEGIN IMMEDIATE", Shown::kNo)
                     : is_recorded() ? Escalate()
                                     : PrepareToWrite();
  bool ok = co_await begun;
  const Connection::Writes writes = connection().writes();
  const int rc = ok ? WriteSettings(connection(), *changes) : SQLITE_OK;
  connection().SetWrites(writes);
  if (rc != SQLITE_OK) ok = FailWithSqlite(rc);
  if (is_routed) co_return ok;
  if (ok) ok = co_await RunControl("COMMIT", Shown::kNo);
  if (!ok) session_.RollBack();
  if (ok) connection().RefreshFacts(Connection::AsOf::kNewest);
  co_return ok;
}

}  // namespace sextant::sql

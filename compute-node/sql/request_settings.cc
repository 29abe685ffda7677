// The part of RequestRun that concerns the settings of the database.
#include "common/auth/role.h"
#include "common/sql/database_settings.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/request_run.h"

namespace sextant::sql {

// A read does not depend on the settings, and so does not pay for the look.
bool RequestRun::RefreshSettings(StatementKind kind) {
  const bool depends = kind.needs_writer ? kind.verb != Verb::kCommit : kind.verb == Verb::kPragma;
  const int rc = depends ? connection().RefreshFacts(Connection::AsOf::kNewest) : SQLITE_OK;
  if (rc == SQLITE_OK) return true;
  FailToPrepare(rc);
  if (WouldBegin(kind)) NoteNotBegun();
  return false;
}

Task<bool> RequestRun::RunAlterDatabase(std::string_view assignments) {
  if (session_.why_rolled_back().has_value()) co_return RefuseRolledBack();
  absl::StatusOr<SettingChanges> changes = ParseSettingChanges(assignments);
  if (request_.role != auth::Role::kAdmin) {
    changes = absl::PermissionDeniedError("only an admin can change the settings of the database");
  } else if (connection().volume_file() == nullptr) {
    changes = absl::UnimplementedError("binlog mode has no database settings");
  } else if (connection().in_transaction()) {
    changes = absl::InvalidArgumentError("settings cannot change in a transaction: end it first");
  }
  if (!changes.ok()) co_return Fail(ErrorFromStatus(changes.status(), /*is_retriable=*/false));
  bool ok = co_await RunControl("BEGIN IMMEDIATE", Shown::kNo);
  const Connection::Writes writes = connection().writes();
  const int rc = ok ? WriteSettings(connection(), *changes) : SQLITE_OK;
  connection().SetWrites(writes);
  if (rc != SQLITE_OK) ok = FailWithSqlite(rc);
  if (ok) ok = co_await RunControl("COMMIT", Shown::kNo);
  if (!ok) session_.RollBack();
  if (ok) connection().RefreshFacts(Connection::AsOf::kNewest);
  co_return ok;
}

}  // namespace sextant::sql

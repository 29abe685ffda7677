// The part of RequestRun that moves a recorded transaction to the newest state. The transaction is
// valid there if a replay shows its client the same results.
#include <algorithm>
#include <memory>
#include <string>

#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/request_run.h"
#include "sql/text/redact.h"

namespace sextant::sql {
namespace {

// In place of a statement's shape, where there was no replay.
constexpr char kNotReplayed[] = "(a transaction that could not be replayed)";

std::string WhyConflict(const RecordedStatement* changed) {
  if (changed != nullptr && changed->statement.sql == shard::kExpectVersion) {
    return "the schema or the shards have changed";
  }
  if (changed != nullptr) {
    return Text("another transaction changed the result of: ", RedactSql(changed->statement.sql));
  }
  return "another transaction committed first, and this one could not be replayed: it had read "
         "too much, or a write of it was stopped midway";
}

}  // namespace

bool RequestRun::IsBehind() const {
  return sqlite3_txn_state(db(), "main") != SQLITE_TXN_NONE &&
         connection().volume_file()->read_point() != session_.executor().engine().head();
}

ReplayResult RequestRun::ReplayRecord() {
  session_.executor().contention().Count(&ContentionWatch::Totals::replays);
  VolumeFile& file = *connection().volume_file();
  file.SetPatience(wait_left_);
  const ReplayResult result =
      Replay(connection(), transaction().record,
             [this](sqlite3_stmt* stmt) { session_.SetRunning(stmt, TimeLimit()); });
  if (result.is_same()) session_.MoveSnapshot(file.read_point());
  return result;
}

bool RequestRun::CatchUp() {
  if (!transaction().record.is_complete()) return FailReplay({});
  SessionFile& file = connection().file();
  file.SetPosition(std::max(file.position(), session_.executor().engine().head()));
  const ReplayResult result = ReplayRecord();
  return result.is_same() || FailReplay(result);
}

bool RequestRun::TryCatchUp() {
  OpenTransaction& open = transaction();
  if (!open.record.is_complete() || open.is_outdated) return true;
  VolumeFile& file = *connection().volume_file();
  const std::unique_ptr<compute::ReadView> kept = file.KeepSnapshot();
  if (kept == nullptr) return true;
  const Lsn position = file.position();
  file.SetPosition(std::max(position, session_.executor().engine().head()));
  ReplayResult result = ReplayRecord();
  if (result.is_same()) return true;
  if (result.changed == nullptr) return FailReplay(result);
  if (open.mode == OpenTransaction::Mode::kDeferred) NoteConflict(result.changed);
  open.is_outdated = true;
  file.SetPosition(position);
  file.ReadAt(kept->read_point());
  result = ReplayRecord();
  file.ReadNewest();
  return result.is_same() || FailReplay(result);
}

void RequestRun::NoteConflict(const RecordedStatement* changed) {
  const std::string shape = changed != nullptr ? RedactSql(changed->statement.sql) : "";
  const Instant now = run::Now();
  session_.executor().contention().NoteConflict(shape.empty() ? kNotReplayed : shape, now);
  if (!transaction().kind.has_value()) return;
  session_.executor().coordinator().access()->policy.NoteConflict(*transaction().kind, shape, now);
}

bool RequestRun::FailReplay(const ReplayResult& result) {
  if (result.sqlite_code != SQLITE_OK) {
    FailWithSqlite(result.sqlite_code);
    session_.SetRolledBack(
        Text("was rolled back because its replay failed (", error_->message, ")"));
    error_->message += "; the transaction is rolled back";
  } else {
    NoteConflict(result.changed);
    const std::string why = WhyConflict(result.changed);
    session_.SetRolledBack(Text("was rolled back because ", why));
    Fail({.code = absl::StatusCode::kAborted,
          .sqlite_code = SQLITE_BUSY_SNAPSHOT,
          .message = Text("the transaction is rolled back, retry it; ", why),
          .is_retriable = true});
  }
  session_.RollBack();
  return false;
}

bool RequestRun::FailOwnQuery(int rc, bool was_in_transaction) {
  return FailStatement(rc, /*has_committed=*/false,
                       /*is_rolled_back=*/was_in_transaction && !connection().in_transaction());
}

}  // namespace sextant::sql

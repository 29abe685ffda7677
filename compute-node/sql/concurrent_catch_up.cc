// The part of ConcurrentTransaction that moves it to the newest state.
#include <algorithm>
#include <memory>
#include <string>

#include "common/base/text.h"
#include "compute-node/sql/concurrent_transaction.h"
#include "compute-node/sql/request_context.h"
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

bool ConcurrentTransaction::IsBehind() const {
  return sqlite3_txn_state(connection().db(), "main") != SQLITE_TXN_NONE &&
         connection().volume_file()->read_point() != session_.executor().engine().head();
}

ReplayResult ConcurrentTransaction::ReplayRecord(const RequestContext& context) {
  session_.executor().contention().Count(&ContentionWatch::Totals::replays);
  VolumeFile& file = *connection().volume_file();
  file.SetPatience(context.wait_left());
  const ReplayResult result = Replay(connection(), open_.record, [&](sqlite3_stmt* stmt) {
    session_.SetRunning(stmt, context.TimeLimit());
  });
  if (result.is_same()) session_.MoveSnapshot(file.read_point());
  return result;
}

bool ConcurrentTransaction::CatchUp(RequestContext& context) {
  if (!open_.record.is_complete()) return FailReplay(context, {});
  session_.ReadNewestState();
  const ReplayResult result = ReplayRecord(context);
  return result.is_same() || FailReplay(context, result);
}

bool ConcurrentTransaction::TryCatchUp(RequestContext& context) {
  if (!open_.record.is_complete() || open_.is_outdated) return true;
  VolumeFile& file = *connection().volume_file();
  const std::unique_ptr<compute::ReadView> kept = file.KeepSnapshot();
  if (kept == nullptr) return true;
  const Lsn position = file.position();
  session_.ReadNewestState();
  ReplayResult result = ReplayRecord(context);
  if (result.is_same()) return true;
  if (result.changed == nullptr) return FailReplay(context, result);
  if (open_.mode == Mode::kDeferred) NoteConflict(result.changed);
  open_.is_outdated = true;
  file.SetPosition(position);
  file.ReadAt(kept->read_point());
  result = ReplayRecord(context);
  file.ReadNewest();
  return result.is_same() || FailReplay(context, result);
}

void ConcurrentTransaction::NoteConflict(const RecordedStatement* changed) {
  const std::string shape = changed != nullptr ? RedactSql(changed->statement.sql) : "";
  const Instant now = run::Now();
  session_.executor().contention().NoteConflict(shape.empty() ? kNotReplayed : shape, now);
  if (!open_.kind.has_value()) return;
  coordinator().access()->policy.NoteConflict(*open_.kind, shape, now);
}

bool ConcurrentTransaction::FailReplay(RequestContext& context, const ReplayResult& result) {
  if (result.sqlite_code == SQLITE_OK) {
    NoteConflict(result.changed);
    return context.FailConflict(WhyConflict(result.changed));
  }
  context.FailWithSqlite(result.sqlite_code);
  std::string& message = context.error()->message;
  session_.rules().NoteRolledBack(Text("because its replay failed (", message, ")"));
  message += "; the transaction is rolled back";
  session_.RollBack();
  return false;
}

}  // namespace sextant::sql

// The part of RequestRun that serves the routers of a sharded database: their steps
// (sql/shard/commit/step.h), and the wait of reads for a prepared commit.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/own_query.h"
#include "compute-node/sql/request_run.h"
#include "compute-node/sql/shard_engine.h"
#include "compute-node/sql/table_references.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/own_tables.h"

namespace sextant::sql {
namespace {

using shard::Step;

// A router asks for no longer hold, and a mistake must not stop the replies.
constexpr absl::Duration kLongestCutHold = absl::Seconds(1);

Error StepError(const absl::Status& status) {
  const bool is_passing = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
                          absl::IsResourceExhausted(status) || absl::IsAborted(status);
  return ErrorFromStatus(status, is_passing);
}

// A step reads under the ticket or at a cut, and settings read nothing. Their router may hold
// higher tickets, so they must not wait for a prepared commit.
bool NeedsReadFloor(const Request& request) {
  const auto is_setting = [](const Statement& statement) {
    return statement.lock_call != nullptr ||
           (statement.kind.verb == Verb::kPragma && statement.kind.may_change);
  };
  const auto is_step = [](const Statement& statement) { return statement.step != nullptr; };
  return std::ranges::none_of(request.statements, is_step) &&
         !std::ranges::all_of(request.statements, is_setting);
}

// The new shard of a split has the table only if it has decided.
int ReadDecisions(Connection& connection, shard::Decisions* decisions) {
  int64_t has_table = 0;
  int rc = QueryOwnInteger(connection, "SELECT 1 FROM main.sqlite_schema WHERE sql = ?1",
                           {std::string(shard::kDecisionsDefinition)}, &has_table);
  if (rc != SQLITE_OK || has_table == 0) return rc;
  std::vector<Row> rows;
  rc = RunOwnQuery(connection, Text("SELECT shard, commit_id FROM main.", shard::kDecisionsTable),
                   {}, &rows);
  for (const Row& row : rows) {
    const auto* const shard = std::get_if<int64_t>(row.data());
    const auto* const id = std::get_if<int64_t>(&row[1]);
    if (shard != nullptr && id != nullptr) (*decisions)[*shard] = *id;
  }
  return rc;
}

}  // namespace

Task<bool> RequestRun::EnterShard() {
  ShardEngine* const engine = options_.shard;
  if (engine == nullptr) co_return Fail(NotTheWriter());
  if (const uint64_t wanted = session_.addressed_to()->volume.value();
      wanted != 0 && wanted != engine->volume_id()) {
    co_return Fail(ErrorFromStatus(
        absl::InvalidArgumentError(Text("this node has volume ", engine->volume_id(),
                                        ", and not the shard on volume ", wanted,
                                        ": correct the addresses in the file of --databases")),
        /*is_retriable=*/false));
  }
  if (session_.snapshot().has_value() || session_.holds_write_lock() ||
      (!NeedsReadFloor(request_) && engine->is_open())) {
    co_return true;
  }
  absl::StatusOr<Lsn> floor;
  if (const std::optional<Lsn> at_once = engine->ReadFloor(); at_once.has_value()) {
    floor = *at_once;
  } else if (session_.runs_here()) {
    co_return Fail({.message = "too long for this thread"});
  } else {
    Task<absl::StatusOr<Lsn>> readable = AwaitShard(
        [engine](absl::Duration patience, auto done) { engine->WhenReadable(patience, done); });
    floor = co_await readable;
  }
  if (!floor.ok()) co_return Fail(StepError(floor.status()));
  SessionFile& file = connection().file();
  file.SetPosition(std::max(file.position(), *floor));
  co_return true;
}

int64_t RequestRun::ExpectedVersion() const {
  return session_.addressed_to().has_value() ? session_.addressed_to()->version : 0;
}

bool RequestRun::CheckVersionForWrite() {
  if (ExpectedVersion() == 0) return true;
  has_checked_version_ = true;
  const int rc = RunOwnQuery(connection(), shard::kExpectVersion, {ExpectedVersion()});
  return rc == SQLITE_OK || FailWithSqlite(rc);
}

// Versions only rise, and a read starts no lower than any that a router knows (EnterShard). So if
// the version is right after the statement, it was right in the statement's snapshot.
void RequestRun::CheckVersionAfterwards() {
  if (ExpectedVersion() == 0 || has_checked_version_ || !ShowsData()) return;
  SessionFile& file = connection().file();
  const Lsn position = file.position();
  const int rc = RunOwnQuery(connection(), shard::kExpectVersion, {ExpectedVersion()});
  file.SetPosition(position);
  if (rc == SQLITE_OK) return;
  statement_index_ = 0;
  results_.Clear();
  FailWithSqlite(rc);
}

// The veto has rolled the statement back.
bool RequestRun::RefusesByGuard() {
  if (ExpectedVersion() == 0 || !connection().shard_guard().objects()) return false;
  results_.Clear();
  return !FailWithSqlite(RunOwnQuery(connection(), shard::kSelectVerdict));
}

Task<absl::StatusOr<Lsn>> RequestRun::AwaitShard(
    std::function<void(absl::Duration, std::function<void(absl::StatusOr<Lsn>)>)> start) {
  const Instant begin = run::Now();
  Task<absl::StatusOr<Lsn>> waiting = AwaitOrCancel<absl::StatusOr<Lsn>>(
      std::bind_front(std::move(start), wait_left_), &pool(), /*is_interruptible=*/true);
  absl::StatusOr<Lsn> lsn = co_await waiting;
  CountWait(begin);
  co_return lsn;
}

// The statement has done nothing, or has only read. A client's next request goes to a router.
bool RequestRun::RefusesUnrouted() {
  if (!session_.can_be_routed() || session_.addressed_to().has_value() ||
      !session_.executor().is_sharded()) {
    return false;
  }
  const bool has_settings = connection().is_tainted() || session_.has_named_locks();
  return !Fail({.code = absl::StatusCode::kAborted,
                .sqlite_code = SQLITE_BUSY_SNAPSHOT,
                .message = has_settings ? "the database was split into shards: connect again, and "
                                          "repeat the session's settings"
                                        : "the database was split into shards: retry the "
                                          "transaction",
                .is_retriable = !has_settings});
}

// This table makes a database sharded. A user's table of its name can be renamed.
bool RequestRun::RefusesDecisionsTable(std::string_view sql) {
  if (!session_.can_be_routed() || session_.addressed_to().has_value()) return false;
  const Verb verb = Classify(sql).verb;
  if (verb != Verb::kCreate && RenameTarget(sql) != shard::kDecisionsTable) return false;
  if (!schema::HasName(sql, shard::kDecisionsTable)) return false;
  const std::string why =
      Text("the name ", shard::kDecisionsTable, " belongs to Sextant: choose another name");
  return !Fail(ErrorFromStatus(absl::PermissionDeniedError(why), /*is_retriable=*/false));
}

// A snapshot from before a split has all the rows, and a later one may not.
void RequestRun::WithholdUnroutedRead() {
  const bool has_only_read = shows_data_ && !has_written_ && !first_commit_.has_value();
  if (!has_only_read || error_.has_value() || !RefusesUnrouted()) return;
  error_->statement_index = shown_;
  results_.Clear();
  if (!connection().in_transaction()) return;
  session_.RollBack();
  session_.SetRolledBack("was rolled back because the database was split into shards");
}

Task<bool> RequestRun::RunStep(const Statement& statement) {
  const Step& step = statement.step->step;
  const bool needs_transaction = step.kind != Step::kApply && step.kind != Step::kDiscard &&
                                 step.kind != Step::kAsk && step.kind != Step::kPin;
  const bool needs_ticket = step.kind == Step::kPrepare || step.kind == Step::kDecide;
  if (needs_transaction && session_.why_rolled_back().has_value()) co_return RefuseRolledBack();
  if ((needs_transaction && !connection().in_transaction()) ||
      (needs_ticket && !session_.holds_write_lock())) {
    co_return Fail(StepError(absl::AbortedError("the transaction is over on a shard: retry it")));
  }
  if (!needs_transaction) {
    session_.RollBack();
    session_.ForgetRolledBack();
  }
  if (shard::TakesTicket(step.kind) && !session_.holds_write_lock()) {
    const bool has_ticket = co_await TakeWriteLock(step.time);
    const bool is_refused = !has_ticket && error_->is_write_lock_timeout && step.time < timeout_ &&
                            wait_left_ > absl::ZeroDuration();
    if (is_refused)
      error_ = Error{.code = shard::kStepRefused, .statement_index = statement_index_};
    if (!has_ticket) co_return false;
  }
  keeps_shard_locked_ |= needs_ticket;
  shard::Answer answer;
  Task<bool> running = DoStep(*statement.step, &answer);
  const bool ok = co_await running;
  session_.ReleaseWriteLockIfDone();
  if (!ok) co_return false;
  shows_data_ |= shard::AwaitsDurability(step.kind);
  results_.AddResult(shard::ToRow(answer));
  co_return true;
}

Task<bool> RequestRun::DoStep(const shard::StepCall& call, shard::Answer* answer) {
  const Step& step = call.step;
  ShardEngine& engine = *options_.shard;
  int rc = SQLITE_OK;
  switch (step.kind) {
    case Step::kLock:
      co_return KeepTicket();
    case Step::kYield:
      co_return YieldTicket();
    case Step::kPrepare: {
      const bool is_prepared = co_await Prepare(call);
      co_return is_prepared;
    }
    case Step::kDecide:
      rc = WriteDecisions(step);
      break;
    case Step::kApply:
    case Step::kDiscard:
      engine.Finish(step.promise.id, step.kind == Step::kApply);
      break;
    case Step::kAsk:
      rc = ReadDecisions(connection(), &answer->decisions);
      break;
    case Step::kPin: {
      *answer = engine.Hold(std::min(step.time, kLongestCutHold));
      const bool is_pinned = co_await BeginAt(answer->lsn);
      co_return is_pinned;
    }
    case Step::kConfirm:
      answer->lsn = engine.Release(step.hold);
      if (!step.others.empty()) rc = ReadDecisions(connection(), &answer->decisions);
      break;
    case Step::kAdvance: {
      const bool has_moved = co_await AdvanceToOutcome(step.promise.id, &answer->lsn);
      co_return has_moved;
    }
    case Step::kCommit:
    case Step::kRollback:
      break;
  }
  co_return rc == SQLITE_OK || FailOwnQuery(rc, /*was_in_transaction=*/step.kind != Step::kAsk);
}

// From here on the transaction is recorded under the ticket, so that it can yield.
bool RequestRun::KeepTicket() {
  OpenTransaction& open = transaction();
  const bool has_yielded = std::exchange(open.has_yielded, false);
  if ((has_yielded || IsBehind()) && !CatchUp()) return false;
  open.keeps_write_lock = open.may_yield = true;
  if (is_concurrent()) open.mode = OpenTransaction::Mode::kDeferred;
  session_.PublishInserts();
  return true;
}

bool RequestRun::YieldTicket() {
  if (!session_.holds_write_lock()) return true;
  OpenTransaction& open = transaction();
  if (!is_recorded() || !open.record.is_complete()) return Fail({.code = shard::kStepRefused});
  int rc = RunOwnQuery(connection(), "ROLLBACK");
  if (rc == SQLITE_OK) rc = RunOwnQuery(connection(), "BEGIN");
  if (rc != SQLITE_OK) return FailOwnQuery(rc, /*was_in_transaction=*/true);
  open.keeps_write_lock = false;
  open.has_yielded = true;
  return true;
}

// SQLite does all that precedes a commit, such as deferred checks. The file then takes the pages,
// and makes SQLite roll back.
Task<bool> RequestRun::Prepare(const shard::StepCall& call) {
  std::optional<std::vector<compute::PageWrite>> writes;
  VolumeFile& file = *connection().volume_file();
  backoff_.Reset();
  for (bool is_busy = true; is_busy;) {
    file.DivertCommit(&writes);
    const int rc = RunOwnQuery(connection(), "COMMIT");
    file.DivertCommit(nullptr);
    if (rc == SQLITE_OK || writes.has_value()) break;
    is_busy = rc == SQLITE_BUSY;
    if (is_busy) is_busy = co_await BackOff();
    if (!is_busy) co_return FailWithSqlite(rc);
  }
  if (connection().in_transaction()) RunOwnQuery(connection(), "ROLLBACK");
  if (!writes.has_value()) writes.emplace();
  const PreparedCommit commit{
      .promise = call.step.promise, .home_volume = call.home_volume, .shard = call.step.shard};
  for (;;) {
    const absl::StatusOr<Lsn> lsn =
        options_.shard->Prepare(commit, *writes, [this] { return session_.HandOverWriteLock(); });
    if (lsn.ok()) {
      file.SetPosition(*lsn);
      co_return true;
    }
    bool may_retry = absl::IsResourceExhausted(lsn.status());
    if (may_retry) may_retry = co_await BackOff();
    if (!may_retry) co_return Fail(StepError(lsn.status()));
  }
}

// The next decision for a shard replaces its row. That shard has then applied this one.
int RequestRun::WriteDecisions(const Step& step) {
  session_.executor().NoteSharded();
  transaction().record.Abandon();
  const Connection::Writes writes = connection().writes();
  int rc = SQLITE_OK;
  for (size_t i = 0; i < step.others.size() && rc == SQLITE_OK; ++i) {
    rc = RunOwnQuery(connection(),
                     Text("REPLACE INTO main.", shard::kDecisionsTable, " VALUES(?1, ?2)"),
                     {int64_t{step.others[i]}, step.promise.id});
  }
  connection().SetWrites(writes);
  return rc;
}

// The transaction is recorded, so that it can still take the ticket.
Task<bool> RequestRun::BeginAt(Lsn snapshot) {
  const bool has_begun = co_await RunControl("BEGIN", Shown::kNo);
  if (!has_begun) co_return false;
  VolumeFile& file = *connection().volume_file();
  uint32_t schema_version = 0;
  file.ReadAt(snapshot);
  const int rc = PinSnapshot(connection(), &schema_version);
  file.ReadNewest();
  if (rc != SQLITE_OK) co_return FailOwnQuery(rc, /*was_in_transaction=*/true);
  file.SetPosition(snapshot);
  session_.MoveSnapshot(snapshot);
  co_return true;
}

Task<bool> RequestRun::AdvanceToOutcome(shard::CommitId id, Lsn* outcome) {
  Task<absl::StatusOr<Lsn>> finished =
      AwaitShard([engine = options_.shard, id](absl::Duration patience, auto done) {
        engine->WhenFinished(id, patience, done);
      });
  const absl::StatusOr<Lsn> lsn = co_await finished;
  if (!lsn.ok()) co_return Fail(StepError(lsn.status()));
  *outcome = *lsn;
  const std::unique_ptr<compute::ReadView> kept = connection().volume_file()->KeepSnapshot();
  session_.RollBack();
  const bool has_begun = co_await BeginAt(*lsn);
  co_return has_begun;
}

}  // namespace sextant::sql

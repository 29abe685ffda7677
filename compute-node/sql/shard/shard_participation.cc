// See shard_participation.h.
#include "compute-node/sql/shard/shard_participation.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "common/base/check.h"
#include "common/base/text.h"
#include "compute-node/sql/guards/table_references.h"
#include "compute-node/sql/own_query.h"
#include "compute-node/sql/shard/shard_engine.h"
#include "compute-node/sql/write_access.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/commit_counts.h"
#include "sql/shard/own_tables.h"
#include "sql/shard/shard_name.h"

namespace sextant::sql {
namespace {

using shard::Step;

// A router asks for no longer hold, and a mistake must not stop the replies.
constexpr absl::Duration kLongestCutHold = absl::Seconds(1);

bool IsStep(const Statement& statement) { return statement.step != nullptr; }

// A step reads under the write lock or at a cut, and settings read nothing. Their router may hold
// the locks of higher shards, so they must not wait for a prepared commit.
bool NeedsReadFloor(const Request& request) {
  const auto is_setting = [](const Statement& statement) {
    return statement.lock_call != nullptr ||
           (statement.kind.verb == Verb::kPragma && statement.kind.may_change);
  };
  return std::ranges::none_of(request.statements, IsStep) &&
         !std::ranges::all_of(request.statements, is_setting);
}

// The new shard of a split has the table only if it has decided.
int ReadDecisions(Connection& connection, shard::Decisions* decisions) {
  int64_t has_table = 0;
  int rc = QueryOwnInteger(connection, "SELECT 1 FROM main.sqlite_schema WHERE sql = ?1",
                           {std::string(shard::kDecisionsDefinition)}, &has_table);
  if (rc != SQLITE_OK || has_table == 0) return rc;
  std::vector<Row> rows;
  rc = RunOwnQuery(
      connection,
      Text("SELECT shard, commit_id FROM main.", shard::kDecisionsTable, " WHERE shard < ?1"),
      {int64_t{shard::kMaxShards}}, &rows);
  for (const Row& row : rows) {
    const auto* const shard = std::get_if<int64_t>(row.data());
    const auto* const id = std::get_if<int64_t>(&row[1]);
    if (shard != nullptr && id != nullptr) (*decisions)[shard::ShardNumber(*shard)] = *id;
  }
  return rc;
}

}  // namespace

bool ShardParticipation::CheckStep(const absl::Status& status) {
  return context_.Check(status, absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
                                    absl::IsResourceExhausted(status) || absl::IsAborted(status));
}

Task<bool> ShardParticipation::CatchUp() {
  const absl::Status reached =
      co_await context_.AwaitDurable(context_.request().min_lsn, &context_.pool());
  co_return CheckStep(reached);
}

Task<bool> ShardParticipation::Enter() {
  ShardEngine* const engine = context_.options().shard;
  if (engine == nullptr) {
    // A reader knows nothing of prepared commits, so it needs an LSN that the writer has named.
    const bool has_point = context_.is_in_past() || session_.is_in_past();
    if (has_point && std::ranges::none_of(context_.request().statements, IsStep)) co_return true;
    co_return context_.Fail(NotTheWriter(context_.options()));
  }
  const VolumeId wanted = context_.request().shard->volume;
  if (wanted != VolumeId() && wanted != engine->volume_id()) {
    co_return context_.Check(absl::InvalidArgumentError(
        Text("this node has volume ", engine->volume_id(), ", and not the shard on volume ", wanted,
             ": correct the addresses in the file of --databases")));
  }
  if (session_.snapshot().has_value() || session_.holds_write_lock() ||
      (!NeedsReadFloor(context_.request()) && engine->is_open())) {
    co_return true;
  }
  const bool ok = co_await RiseToReadFloor();
  co_return ok;
}

// Behind the outcome of every prepare that a home may have decided.
Task<bool> ShardParticipation::RiseToReadFloor() {
  ShardEngine* const engine = context_.options().shard;
  absl::StatusOr<Lsn> floor;
  if (const std::optional<Lsn> at_once = engine->ReadFloor(); at_once.has_value()) {
    floor = *at_once;
  } else if (session_.runs_here()) {
    co_return context_.RunAgain(Rerun::kNeedsWorker);
  } else {
    Task<absl::StatusOr<Lsn>> readable =
        context_.Await<absl::StatusOr<Lsn>>(std::bind_front(&ShardEngine::WhenReadable, engine),
                                            &context_.pool(), /*is_interruptible=*/true);
    floor = co_await readable;
  }
  if (floor.ok()) connection().file().RaisePosition(*floor);
  co_return CheckStep(floor.status());
}

int64_t ShardParticipation::ExpectedVersion() const {
  return context_.request().shard.has_value() ? context_.request().shard->version : 0;
}

// A user's table of that name can be renamed.
bool ShardParticipation::CheckNames(const PreparedStatement& write) {
  if (!session_.can_be_routed() || context_.request().shard.has_value()) return true;
  const std::string_view sql = sqlite3_sql(write.get());
  const Verb verb = write.kind().verb;
  const bool is_named = verb == Verb::kCreate
                            ? schema::HasName(sql, shard::kDecisionsTable)
                            : verb == Verb::kAlter && RenameTarget(sql) == shard::kDecisionsTable;
  return !is_named ||
         context_.Check(absl::PermissionDeniedError(Text(
             "the name ", shard::kDecisionsTable, " belongs to Sextant: choose another name")));
}

bool ShardParticipation::CheckVersionForWrite() {
  if (ExpectedVersion() == 0) return true;
  has_checked_version_ = true;
  const int rc = RunOwnQuery(connection(), shard::kExpectVersion, {ExpectedVersion()});
  return rc == SQLITE_OK || context_.FailWithSqlite(rc);
}

// The orders of a definition hold for its steps too.
void ShardParticipation::BeginGuard(bool is_write) {
  const Request& request = context_.request();
  shard::Guard& guard = connection().shard_guard();
  if (is_write && ExpectedVersion() != 0) {
    connection().row_watch().AddCommitVeto([&guard] { return guard.objects(); });
  }
  if (context_.statement_index() == request.statements.size()) return;
  guard.Begin(request.statements[context_.statement_index()],
              /*may_sweep=*/request.role == auth::Role::kAdmin);
}

// The veto has rolled the statement back.
bool ShardParticipation::CheckGuard() {
  if (ExpectedVersion() == 0 || !connection().shard_guard().objects()) return true;
  reply_.results().Clear();
  return context_.FailWithSqlite(RunOwnQuery(connection(), shard::kSelectVerdict));
}

// The statement's snapshot is still open.
bool ShardParticipation::CheckVersionForRows() {
  if (has_checked_version_ || CheckVersionForWrite()) return true;
  reply_.results().Clear();
  return false;
}

// Versions only rise, and a read starts no lower than any that a router knows (Enter). So if the
// version is right after the statement, it was right in the statement's snapshot.
void ShardParticipation::CheckVersionAfterwards() {
  if (ExpectedVersion() == 0 || has_checked_version_ || !reply_.ShowsData()) return;
  SessionFile& file = connection().file();
  const Lsn position = file.position();
  const int rc = RunOwnQuery(connection(), shard::kExpectVersion, {ExpectedVersion()});
  file.SetPosition(position);
  if (rc == SQLITE_OK) return;
  context_.SetStatementIndex(0);
  reply_.results().Clear();
  context_.FailWithSqlite(rc);
}

Task<bool> ShardParticipation::RunStep(const shard::StepCall& call) {
  bool ok = co_await AdmitStep(call.step);
  if (!ok) co_return false;
  shard::Answer answer;
  ok = co_await DoStep(call, &answer);
  session_.ReleaseWriteLockIfDone();
  if (!ok) co_return false;
  if (shard::AwaitsDurability(call.step.kind)) reply_.NoteShowsData();
  reply_.results().AddResult(shard::ToRow(answer));
  co_return true;
}

// Gives the step the transaction and the write lock that it needs, or none.
Task<bool> ShardParticipation::AdmitStep(const Step& step) {
  if (!context_.request().shard.has_value()) {
    co_return context_.Check(absl::InvalidArgumentError("only a router may send a step"));
  }
  const bool commits = step.kind == Step::kPrepare || step.kind == Step::kDecide;
  if (step.kind == Step::kApply || step.kind == Step::kDiscard || step.kind == Step::kAsk ||
      step.kind == Step::kPin) {
    session_.RollBack();
    session_.rules().Forget();
  } else if (!context_.Check(session_.rules().CheckNotRolledBack())) {
    co_return false;
  } else if (!connection().in_transaction() || (commits && !session_.holds_write_lock())) {
    co_return CheckStep(absl::AbortedError("the transaction is over on a shard: retry it"));
  }
  is_committing_ |= commits;
  if (!shard::TakesWriteLock(step.kind) || session_.holds_write_lock()) co_return true;
  const bool has_lock = co_await TakeWriteLock(context_, step.time);
  const bool is_refused = !has_lock && context_.error()->is_write_lock_timeout &&
                          step.time < context_.request().timeout &&
                          context_.wait_left() > absl::ZeroDuration();
  co_return is_refused ? context_.Fail({.code = shard::kStepRefused}) : has_lock;
}

Task<bool> ShardParticipation::DoStep(const shard::StepCall& call, shard::Answer* answer) {
  const Step& step = call.step;
  ShardEngine& engine = *context_.options().shard;
  bool ok = true;
  int rc = SQLITE_OK;
  switch (step.kind) {
    case Step::kLock:
      co_return ReadSettings() && session_.transaction().KeepWriteLock(context_);
    case Step::kYield:
      co_return session_.transaction().YieldWriteLock(context_);
    case Step::kAwait:
      ok = co_await session_.transaction().AwaitWanted(context_,
                                                       session_.transaction().TakeWanted());
      break;
    case Step::kPrepare:
      rc = WriteMarks(step.promise.id, {step.promise.home});
      if (rc == SQLITE_OK) ok = co_await Prepare(call);
      break;
    case Step::kDecide:
      context_.executor().NoteSharded();
      rc = WriteMarks(step.promise.id, step.others);
      // The prepared shards answer no reads until the decision, so it must not take minutes.
      if (rc == SQLITE_OK) connection().volume_file()->ForbidStaging();
      break;
    case Step::kApply:
    case Step::kDiscard:
      engine.Finish(step.promise.id, step.kind == Step::kApply);
      // The node reads its users again before it answers, and sees only what is durable.
      if (step.kind == Step::kApply && context_.request().manages_users) {
        reply_.NoteShowsData();
        ok = co_await RiseToReadFloor();
      }
      break;
    case Step::kAsk:
      rc = ReadDecisions(connection(), &answer->decisions);
      break;
    case Step::kPin:
      *answer = engine.Hold(std::min(step.time, kLongestCutHold));
      co_return BeginAt(answer->lsn);
    case Step::kConfirm:
      answer->lsn = engine.Release(step.hold);
      if (!step.others.empty()) rc = ReadDecisions(connection(), &answer->decisions);
      break;
    case Step::kAdvance:
      ok = co_await AdvanceToOutcome(step.promise.id, &answer->lsn);
      break;
    case Step::kCommit:
    case Step::kRollback:
      break;
  }
  co_return rc == SQLITE_OK ? ok : context_.FailWithSqlite(rc);
}

// SQLite does all that precedes a commit, such as deferred checks. The file then takes the pages,
// and makes SQLite roll back.
Task<bool> ShardParticipation::Prepare(const shard::StepCall& call) {
  std::optional<std::vector<compute::PageWrite>> writes;
  VolumeFile& file = *connection().volume_file();
  context_.ResetBackOff();
  for (bool is_busy = true; is_busy;) {
    file.DivertCommit(&writes);
    const int rc = RunOwnQuery(connection(), "COMMIT");
    file.DivertCommit(nullptr);
    if (rc == SQLITE_OK || writes.has_value()) break;
    is_busy = rc == SQLITE_BUSY;
    if (is_busy) is_busy = co_await context_.BackOff();
    if (!is_busy) co_return context_.FailWithSqlite(rc);
  }
  if (connection().in_transaction()) RunOwnQuery(connection(), "ROLLBACK");
  if (!writes.has_value()) writes.emplace();
  const PreparedCommit commit{
      .promise = call.step.promise, .home_volume = call.home_volume, .shard = call.step.shard};
  for (;;) {
    SEXTANT_CHECK(session_.holds_write_lock()) << "the prepared pages may be outdated";
    const absl::StatusOr<Lsn> lsn = context_.options().shard->Prepare(
        commit, *writes, [this] { return session_.HandOverWriteLock(); });
    if (lsn.ok()) {
      file.SetPosition(*lsn);
      KeepRowLocksUntilOutcome(call.step.promise.id);
    }
    bool may_retry = absl::IsResourceExhausted(lsn.status());
    if (may_retry) may_retry = co_await context_.BackOff();
    if (!may_retry) co_return CheckStep(lsn.status());
  }
}

// Until then, the next holder of a lock would read the row as it was before.
void ShardParticipation::KeepRowLocksUntilOutcome(shard::CommitId id) {
  ShardEngine* const engine = context_.options().shard;
  engine->WhenFinished(
      id, absl::InfiniteDuration(),
      [engine, release = session_.locks().HandOver()](const absl::StatusOr<Lsn>& outcome) {
        release(outcome.ok() ? *outcome : engine->head());
      });
}

// Counts the commit, and stores its id. At the home, the id is the decision, which the next one
// replaces when the other shard has applied it. The other shards store it for row changes.
int ShardParticipation::WriteMarks(shard::CommitId id,
                                   const std::vector<shard::ShardNumber>& others) {
  session_.transaction().AbandonRecord();
  const Switches::Scope any(connection().switches(), connection().switches().actual());
  const Connection::Writes writes = connection().writes();
  int rc = SQLITE_OK;
  for (size_t i = 0; i < others.size() && rc == SQLITE_OK; ++i) {
    rc = RunOwnQuery(connection(), shard::kRaiseCount, {shard::CountRowOf(others[i])});
    if (rc != SQLITE_OK) break;
    rc = RunOwnQuery(connection(),
                     Text("REPLACE INTO main.", shard::kDecisionsTable, " VALUES(?1, ?2)"),
                     {int64_t{others[i].value()}, id});
  }
  connection().SetWrites(writes);
  return rc;
}

// A commit across shards is acknowledged before each of them has made it durable, and a step does
// not wait for that. The settings that were read before the step may thus lack such a commit.
bool ShardParticipation::ReadSettings() {
  if (session_.snapshot().has_value()) return true;
  const int rc = connection().RefreshFacts(Connection::AsOf::kFirstRead);
  return rc == SQLITE_OK || context_.FailWithSqlite(rc);
}

// The transaction is recorded, so that it can still take the write lock.
bool ShardParticipation::BeginAt(Lsn snapshot) {
  SEXTANT_CHECK(!connection().in_transaction());
  if (!session_.why_stopped().ok()) return context_.FailCancelled();
  int rc = RunOwnQuery(connection(), "BEGIN");
  if (rc != SQLITE_OK) return context_.FailWithSqlite(rc);
  session_.transaction().BeginRecord(context_, "BEGIN");
  VolumeFile& file = *connection().volume_file();
  uint32_t schema_version = 0;
  file.ReadAt(snapshot);
  rc = PinSnapshot(connection(), &schema_version);
  const bool ok = rc == SQLITE_OK ? ReadSettings() : context_.FailWithSqlite(rc);
  file.ReadNewest();
  if (!ok) return false;
  file.SetPosition(snapshot);
  session_.MoveSnapshot(snapshot);
  return true;
}

Task<bool> ShardParticipation::AdvanceToOutcome(shard::CommitId id, Lsn* outcome) {
  Task<absl::StatusOr<Lsn>> finished = context_.Await<absl::StatusOr<Lsn>>(
      std::bind_front(&ShardEngine::WhenFinished, context_.options().shard, id), &context_.pool(),
      /*is_interruptible=*/true);
  const absl::StatusOr<Lsn> lsn = co_await finished;
  if (!CheckStep(lsn.status())) co_return false;
  *outcome = *lsn;
  const std::unique_ptr<compute::ReadView> kept = connection().volume_file()->KeepSnapshot();
  session_.RollBack();
  co_return BeginAt(*lsn);
}

}  // namespace sextant::sql

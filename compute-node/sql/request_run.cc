// See request_run.h.
#include "compute-node/sql/request_run.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "compute-node/sql/scout/lookahead.h"
#include "sql/request/outline.h"

namespace sextant::sql {
namespace {

using OnMiss = SessionFile::OnMiss;

// Enough for an interior page and a leaf, of a table and of one index.
constexpr int kMaxRestarts = 4;
// Restarts of a write count less while scouts find several pages for each.
constexpr int kMaxScoutedRestarts = 16;
constexpr int kMaxScoutRuns = 32;
// After fewer pages, the write itself finds out at less cost whether it needs more.
constexpr size_t kPagesToScoutAgain = 16;

bool IsWriteOfRows(const Statement& statement) { return statement.kind.changes_rows(); }

// Whether a rollback undoes all that the statement does.
bool IsUndone(const Statement& statement) {
  return !statement.is_script && (IsWriteOfRows(statement) || statement.kind.verb == Verb::kSelect);
}

}  // namespace

Task<void> RequestRun::Run() {
  SessionFile& file = connection().file();
  file.SetPatience(context_.wait_left());
  // The node may have ended a transaction in the past since the last request.
  if (!connection().in_transaction()) connection().ReadNewest();
  if (!connection().in_transaction() && !session_.runs_here())
    connection().statistics().Renew(context_.executor().engine());
  session_.SetKeepsWriteLock(request().keeps_write_lock);
  const bool had_snapshot = session_.snapshot().has_value();
  Task<void> running = session_.runs_here()   ? RunQuickRead()
                       : IsRestartableWrite() ? RunRestartableWrite()
                                              : RunStatements();
  co_await running;
  session_.SetKeepsWriteLock(false);
  const bool has_router_progressed = request().shard && request().shard->has_progressed;
  if (has_router_progressed || reply_.results().rows() >= kManyRows) file.RenewSnapshot();
  const std::optional<Error>& error = context_.error();
  if (error && error->code == absl::StatusCode::kOutOfRange && file.is_snapshot_ended()) {
    session_.Abort("because its snapshot is too old");
  }
  reply_.RefuseOpenBatch();
  session_.ReleaseWriteLockIfDone();
  // The next commit waits for the earlier ones, so they must not wait for it.
  if (session_.holds_write_lock() || shard_.is_committing()) {
    context_.executor().engine().EndCommitGroup();
  }
  if (!connection().in_transaction()) connection().ReadNewest();
  connection().NoteDroppedSchemas();
  // For the response. A failure leaves the settings that were known.
  const bool only_asks = request().statements.empty();
  connection().RefreshFacts(only_asks ? Connection::AsOf::kNewest : Connection::AsOf::kLastRead);
  file.TakeError().IgnoreError();
  file.SetOnMiss(OnMiss::kWait);
  file.TakePageCosts();  // What no statement has taken must not count for the next request.
  if (connection().settings().auto_statistics)
    context_.executor().table_changes().NoteSchema(connection().facts().schema_version);
  if (connection().facts().is_sharded) context_.executor().NoteSharded();
  if (!had_snapshot) reply_.WithholdIfSplit();
  co_await reply_.Finish();
}

Task<void> RequestRun::RunStatements() {
  const ReadFailure::Scope scope(read_failure());
  const Statement* const first = request().statements.empty() ? nullptr : &request().statements[0];
  // A transaction can be rolled back however late it is. It must not be begun or committed late,
  // for its client may have given up.
  bool may_run = (first != nullptr && first->kind.rolls_back()) || context_.CheckNotLate();
  if (may_run && context_.is_in_past() && request().shard.has_value()) {
    may_run = co_await shard_.CatchUp();
  }
  may_run = may_run && (!context_.is_in_past() || GoBack()) &&
            (!request().manages_users ||
             context_.Check(auth::CheckMay(request().role, auth::Permission::kManageUsers)));
  if (may_run && request().shard.has_value()) may_run = co_await shard_.Enter();
  if (may_run) {
    connection().SetSeesUsers(request().manages_users);
    Task<bool> running = request().is_atomic ? RunAtomic() : RunAll();
    co_await running;
    connection().SetSeesUsers(false);
    if (context_.is_in_past() && connection().in_transaction()) session_.SetInPast();
    shard_.CheckVersionAfterwards();
  } else {
    context_.Settle(first);
  }
  // Any error may be due to a miss, or to the limits of this thread. The next run will show.
  if (read_failure().missed().has_value()) {
    context_.RunAgain(Rerun::kMissedPage);
  } else if (session_.runs_here() && context_.error().has_value()) {
    context_.RunAgain(Rerun::kNeedsWorker);
  }
}

Task<bool> RequestRun::RunAll() {
  for (Position at, mark; at.index < request().statements.size();) {
    context_.SetStatementIndex(at.index);
    if (!connection().in_transaction()) mark = MarkRestart(at);
    bool ok = co_await RunNext(&at);
    if (ok && !connection().in_transaction()) contested_locks_.clear();
    if (ok) continue;
    if (!request().is_atomic) ok = co_await Restart(mark);
    if (!ok) co_return false;
    at = mark;
  }
  context_.SetStatementIndex(request().statements.size());
  co_return true;
}

Task<bool> RequestRun::RunNext(Position* at) {
  const Statement& statement = request().statements[at->index];
  if (!statement.is_script) {
    ++at->index;
    const bool ok = co_await dispatcher_.Run(statement);
    Settle(statement);
    co_return ok;
  }
  if (!context_.Check(TransactionRules::CheckScript(statement))) co_return false;
  std::string_view rest = at->script.value_or(statement.sql);
  SkipToStatement(&rest);
  if (rest.empty()) {
    *at = {.index = at->index + 1};
    co_return true;
  }
  Statement one{.sql = std::string(TakeStatement(&rest))};
  at->script = rest;
  if (one.sql.find('\0') != std::string::npos) {
    co_return context_.Check(absl::InvalidArgumentError("the script contains a NUL byte"));
  }
  Outline(&one);
  const bool ok = co_await dispatcher_.Run(one);
  Settle(one);
  co_return ok;
}

// A transaction that has given way is not lost, but begins again.
void RequestRun::Settle(const Statement& statement) {
  if (context_.rerun() == Rerun::kGaveWay) return session_.rules().Forget();
  context_.Settle(&statement);
}

RequestRun::Position RequestRun::MarkRestart(Position at) {
  context_.SetMayGiveWay(true);
  at.results = reply_.results().count();
  at.writes = connection().writes();
  return at;
}

// The transaction waits for the locks of every statement at which it has given way so far. With
// only those of the last one, three transactions could pass two rows around without end. It takes
// the locks in the order of its statements, so that clients that agree on an order meet no
// deadlock. The ticket decides deadlocks among restarting transactions, so the oldest of them does
// not lose these locks to another. It can still lose a deadlock with a transaction that has no
// ticket.
Task<bool> RequestRun::Restart(const Position& mark) {
  if (context_.rerun() != Rerun::kGaveWay) co_return false;
  context_.BeginRerun();
  SEXTANT_CHECK(!connection().in_transaction() && !session_.holds_write_lock());
  if (contested_locks_.empty()) ticket_ = context_.executor().coordinator().NewTicket();
  contested_locks_[reply_.results().count()] = session_.transaction().TakeWanted();
  std::vector<LockRequest> wanted;
  for (const auto& [place, locks] : contested_locks_)
    wanted.insert(wanted.end(), locks.begin(), locks.end());
  reply_.results().Truncate(mark.results);
  connection().SetWrites(mark.writes);
  const bool has_locks =
      co_await session_.transaction().AwaitWanted(context_, std::move(wanted), ticket_);
  if (has_locks) co_return true;
  context_.error()->statement_index = mark.index;
  context_.Settle(&request().statements[mark.index]);
  co_return false;
}

Task<bool> RequestRun::RunAtomic() {
  bool ok = false;
  for (bool begins = true; begins;) {
    context_.SetStatementIndex(0);
    const Position mark = MarkRestart({});
    const bool has_begun = co_await dispatcher_.BeginAtomic();
    if (!has_begun) co_return false;
    ok = co_await RunAll();
    begins = co_await Restart(mark);
  }
  if (ok) {
    const size_t count = request().statements.size();
    context_.SetStatementIndex(std::max<size_t>(count, 1) - 1);
    ok = co_await dispatcher_.CommitAtomic();
    if (ok) context_.SetStatementIndex(count);
  }
  if (ok) co_return true;
  session_.RollBack();
  reply_.results().Clear();
  co_return false;
}

bool RequestRun::GoBack() {
  if (connection().in_transaction()) {
    return context_.Check(absl::InvalidArgumentError(
        "an open transaction cannot change its snapshot: end it, then read as of another time"));
  }
  const absl::StatusOr<Lsn> snapshot =
      connection().ReadAsOf(request().as_of_lsn, request().as_of_time);
  if (snapshot.ok() && request().shard.has_value() && request().as_of_lsn != *snapshot) {
    // An earlier commit may lack its part of a transaction across shards.
    return context_.Check(absl::AbortedError("the reader has skipped that commit: retry"),
                          /*is_retriable=*/true);
  }
  if (snapshot.ok()) reply_.NoteSnapshot(*snapshot);
  return context_.Check(snapshot.status(), absl::IsUnavailable(snapshot.status()));
}

void RequestRun::BeginAnew(OnMiss on_miss) {
  reply_.BeginAnew();
  connection().file().SetOnMiss(on_miss);
}

// After a miss the read goes on on the thread that brings the page, which saves waking a worker.
Task<void> RequestRun::RunQuickRead() {
  bool has_page = true;
  for (int restarts = 0; has_page; ++restarts) {
    BeginAnew(OnMiss::kFail);
    co_await RunStatements();
    if (context_.rerun() != Rerun::kMissedPage || restarts == kMaxRestarts) break;
    has_page = co_await AwaitMissedPage(*read_failure().missed(), /*resume_on=*/nullptr);
  }
  session_.LeaveHere();
  if (!context_.rerun().has_value()) co_return;
  co_await GoTo{&context_.pool()};
  BeginAnew(OnMiss::kWait);
  co_await RunStatements();
}

// Such a request is a whole transaction, and sends nothing before it has committed. A router's
// request may be part of a larger one.
bool RequestRun::IsRestartableWrite() const {
  const std::vector<Statement>& statements = request().statements;
  return (statements.size() == 1 || request().is_atomic) &&
         std::ranges::any_of(statements, IsWriteOfRows) &&
         std::ranges::all_of(statements, IsUndone) && connection().volume_file() != nullptr &&
         !connection().in_transaction() && !connection().has_other_schemas() &&
         !session_.rules().is_rolled_back() && !request().shard.has_value() &&
         !session_.holds_write_lock() && !request().keeps_write_lock;
}

Task<void> RequestRun::RunRestartableWrite() {
  const Connection::Writes writes = connection().writes();
  bool has_pages = true;
  for (int restarts = 0; !context_.error().has_value();) {
    const bool may_fail = has_pages && restarts < kMaxScoutedRestarts;
    BeginAnew(may_fail ? OnMiss::kFailUnderLock : OnMiss::kWait);
    co_await RunStatements();
    if (context_.rerun() != Rerun::kMissedPage) break;
    const PageNo missed = *read_failure().missed();
    SEXTANT_CHECK(!reply_.has_unconfirmed_commit()) << "a statement committed after a page miss";
    session_.RollBack();
    connection().SetWrites(writes);
    size_t found = 0;
    has_pages = co_await AwaitPagesOfWrite(missed, &found);
    restarts += found > 1 ? 1 : kMaxScoutedRestarts / kMaxRestarts;
  }
}

Task<bool> RequestRun::AwaitPagesOfWrite(PageNo missed, size_t* found) {
  VolumeFile& file = *connection().volume_file();
  compute::WriteLock& write_lock = context_.executor().write_lock();
  const absl::Duration limit = context_.TimeLimit();
  const Instant end = limit > absl::ZeroDuration() ? run::Now() + limit : Instant::Max();
  const auto is_cancelled = [&] { return session_.is_cancelled() || run::Now() > end; };
  for (int runs = 0; runs < kMaxScoutRuns; ++runs) {
    ScoutReport report;
    if (const auto view = file.OpenViewOfNextRun(); view.ok())
      report = file.reader().lookahead().ScoutWrite(**view, is_cancelled);
    const size_t count = report.pages.size();
    if (count == 0 && runs > 0) break;
    *found += count;
    const bool is_last = count == 0 || (report.is_complete && *found < kPagesToScoutAgain);
    const int expected = is_last ? 1 : 0;  // Commits wait for it, as they would behind the lock.
    write_lock.AddExpected(expected);
    const bool has_pages =
        co_await AwaitMissedPage(missed, &context_.pool(), std::move(report.pages));
    write_lock.AddExpected(-expected);
    if (!has_pages || is_last) co_return has_pages;
  }
  co_return true;
}

// The statement may not need the `others`, so the wait for them must never be what fails it.
Task<bool> RequestRun::AwaitMissedPage(PageNo missed, run::WorkerPool* resume_on,
                                       std::vector<PageNo> others) {
  const absl::Duration left = context_.wait_left();
  const auto fetch = [&](absl::Duration timeout, std::function<void(absl::Status)> done) {
    VolumeFile& file = *connection().volume_file();
    const auto view = file.OpenViewOfNextRun();
    if (!view.ok()) return done(view.status());
    (*view)->SetPatience(others.empty() ? timeout : timeout / 2);
    file.reader().Fetch(**view, missed, others, std::move(done));
  };
  Task<absl::Status> fetched =
      context_.Await<absl::Status>(fetch, resume_on, /*is_interruptible=*/true);
  const absl::Status status = co_await fetched;
  if (!others.empty())
    context_.SetWaitLeft(status.ok() ? left : std::max(context_.wait_left(), left / 2));
  if (status.ok()) co_return true;
  // A blocking read outlasts some early failures, such as a reader's change of writer.
  const bool is_early = context_.wait_left() > absl::ZeroDuration();
  if (is_early && !session_.is_cancelled()) co_return false;
  reply_.BeginAnew();
  if (session_.is_cancelled()) {
    context_.FailCancelled();
  } else {
    context_.Check(status, absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status));
    context_.error()->sqlite_code = ReadErrorCode(status);
  }
  co_return false;
}

}  // namespace sextant::sql

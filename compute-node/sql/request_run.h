// RequestRun: one request on one session, from its first statement to its last response.
//
// A coroutine, so that waiting holds no thread. It takes the write ticket BEFORE a statement that
// writes (then SQLite's own lock never fails), lets it go as soon as the commit is appended, and
// sends nothing before VDL has reached whatever the statements read at or wrote: no client sees
// data that could still be lost. Nor does it send what was read from this node's pages before it is
// proven that no other writer had taken over when the request came in. A concurrent transaction
// takes the ticket only to commit (request_concurrent.cc).
//
// Thread-safety: none; runs on one thread at a time, SQL only on the executor's pool, but for what
// Session::runs_here() tries.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "absl/time/time.h"
#include "common/base/backoff.h"
#include "compute-node/sql/async.h"
#include "compute-node/sql/replay.h"
#include "compute-node/sql/session.h"
#include "compute-node/sql/statement_io.h"
#include "compute-node/sql/time_limit_pragma.h"
#include "sql/request/lock_call.h"
#include "sql/request/types.h"
#include "sql/schema/change.h"
#include "sql/shard/step_statement.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {

struct SqlOptions;

class RequestRun {
 public:
  RequestRun(Session& session, Request request, std::shared_ptr<ResponseSink> sink);

  // Call once.
  Task<void> Run();

 private:
  // Whether a statement gives a result of its own, or is ours (the BEGIN of an atomic request).
  enum class Shown { kYes, kNo };

  // One try at running a statement.
  struct Attempt {
    PreparedStatement& prepared;
    const Statement* const source;  // null: the statement is ours, or part of a script
    const bool is_write;
    const bool may_yield;        // to the holders of the locks on its rows
    PreparedStatement with_ids;  // runs in place of `prepared`, if set
    RowIds::Source id_source;
    RecordedStatement recorded;  // also holds the ids of a statement that is not recorded
    std::optional<RecordedRun> recording;
    bool is_outside = false;           // no transaction was open before it
    Connection::Writes writes_before;  // if it may yield

    PreparedStatement& running() { return with_ids.get() != nullptr ? with_ids : prepared; }
  };
  enum class Next { kDone, kFail, kRunAgain };

  // Every Task<bool> says whether to go on; false: error_ is set, or the client is gone.
  Task<bool> RunStatements();
  Task<bool> RunAll();
  Task<bool> RunAtomic();
  Task<bool> RunStatement(const Statement& statement);
  bool NeedsTranslation(const Statement& statement) const;
  Task<bool> RunMysqlStatement(const Statement& statement);
  Task<bool> TranslateAndRun(const Statement& statement);
  Task<bool> PrepareToTranslate(const Statement& statement);
  Task<bool> RunTranslated(const Statement& statement);
  // Fails with a conflict if the schema has moved, and the source now translates otherwise.
  bool CheckTranslation(const Statement& statement);
  Task<bool> RunScript(const Statement& statement);
  Task<bool> RunBegin(Begin begin, Shown shown);
  Task<bool> RunTimeLimitPragma(TimeLimitPragma pragma, bool is_only_described);
  Task<bool> RunLockCall(LockCall call);
  Task<bool> TakeNamedLock(const LockCall& call);
  Task<bool> RunChange(schema::Change* change, const Statement& statement);
  Task<bool> ApplyChange(schema::Change* change, const Statement& statement);
  Task<bool> RunSteps(schema::Change* change);
  Task<void> UndoChange(bool is_nested);
  Task<bool> RunControl(const char* sql, Shown shown);
  Task<bool> Execute(PreparedStatement& statement, Shown shown, const Statement* source = nullptr);
  Task<Next> RunOnce(Attempt& attempt, Shown shown, Instant asked);
  Task<bool> StepToEnd(Attempt& attempt);
  void NoteTime(Attempt& attempt, int rc, bool is_done, Instant asked, Instant begin);
  Task<bool> PrepareToRunAgain();
  Task<bool> PrepareToWrite();
  Task<bool> TakeWriteLock(absl::Duration limit = absl::InfiniteDuration());
  Task<bool> BackOff();
  bool GoBack();
  Task<bool> AwaitMinLsn(StatementKind kind);
  // What `start` calls back with; an error as soon as the session is cancelled, for its place may
  // be wanted. T is made of a status.
  template <typename T>
  Task<T> AwaitOrCancel(std::function<void(std::function<void(T)>)> start,
                        run::WorkerPool* resume_on, bool is_interruptible = false);
  // These go on on `resume_on`, or where the volume calls back.
  Task<absl::Status> AwaitDurable(Lsn lsn, run::WorkerPool* resume_on);
  // Until what was read and written may be shown.
  Task<absl::Status> AwaitPresentable(run::WorkerPool* resume_on);
  Task<bool> SendChunk();
  Task<bool> Send(Response response);
  Task<void> Finish();

  // --- request_page_misses.cc
  Task<void> RunQuickRead();
  bool IsRestartableWrite() const;
  Task<void> RunRestartableWrite();
  // kRunAgain: the page has come. kDone: it has not, and a run that waits for pages should follow.
  Task<Next> AwaitMissedPage(run::WorkerPool* resume_on);
  void SetOnMiss(VolumeFile::OnMiss on_miss);
  bool HasMissed() const;
  absl::Duration TakeReadTime();
  // Forgets a run of which nothing was sent or committed.
  void BeginAnew();

  // --- request_vacuum.cc
  bool RunLargeVacuum(Attempt& attempt, Shown shown, Instant asked);

  // --- request_settings.cc
  bool RefreshSettings(StatementKind kind);
  Task<bool> RunAlterDatabase(std::string_view assignments);

  // --- request_concurrent.cc
  OpenTransaction& transaction() const { return session_.transaction(); }
  bool is_concurrent() const { return transaction().mode == OpenTransaction::Mode::kConcurrent; }
  bool is_recorded() const { return transaction().mode != OpenTransaction::Mode::kPlain; }
  bool CanReplay() const;
  bool WantsConcurrent(Begin begin) const;
  void BecomeConcurrent(Begin begin);
  // Before a statement of a recorded transaction is prepared.
  Task<bool> PrepareRecorded(const Statement& statement);
  bool NeedsWriteLock(const Statement& statement);
  Task<bool> PrepareCommit();
  void FailCommit();
  // Makes the transaction a plain one. `is_lost`: SQLite has rolled it back.
  Task<bool> Escalate(bool is_lost = false);
  Task<bool> PrepareToChange(Attempt& attempt);
  // `needs_write_lock`: no ids can be reserved for the statement.
  bool NameIds(Attempt& attempt, bool* needs_write_lock);
  void BeginAttempt(Attempt& attempt);
  void EndAttempt(Attempt& attempt, bool stepped, int rc);
  void Record(Attempt& attempt, bool is_stopped, int rc);
  void RecordFailureToPrepare(const Statement& statement, int rc);
  Task<Next> RunAgainUnderLock();

  // --- request_catch_up.cc
  bool IsBehind() const;
  // Moves the transaction to the newest state, or rolls it back.
  bool CatchUp();
  // The same, but where a result has changed, the transaction stays at its snapshot.
  bool TryCatchUp();
  ReplayResult ReplayRecord();
  void NoteConflict(const RecordedStatement* changed);
  bool FailReplay(const ReplayResult& result);
  bool FailOwnQuery(int rc, bool was_in_transaction);

  // --- request_shard.cc
  // Before the statements of a router's request.
  Task<bool> EnterShard();
  // Of a request that is one statement, and leaves its checks to the shard; else 0.
  int64_t ExpectedVersion() const;
  bool CheckVersionForWrite();  // under the write lock
  void CheckVersionAfterwards();
  // Whether the guard has objected to such a statement; error_ says why.
  bool RefusesByGuard();
  // What `start` calls back with. It is given the time that is left.
  Task<absl::StatusOr<Lsn>> AwaitShard(
      std::function<void(absl::Duration, std::function<void(absl::StatusOr<Lsn>)>)> start);
  // Whether the database has become sharded under a client without a router; error_ says so.
  bool RefusesUnrouted();
  void WithholdUnroutedRead();
  bool RefusesDecisionsTable(std::string_view sql);
  Task<bool> RunStep(const Statement& statement);
  Task<bool> DoStep(const shard::StepCall& call, shard::Answer* answer);
  bool KeepTicket();
  bool YieldTicket();
  Task<bool> Prepare(const shard::StepCall& call);
  int WriteDecisions(const shard::Step& step);
  Task<bool> BeginAt(Lsn snapshot);
  Task<bool> AdvanceToOutcome(shard::CommitId id, Lsn* outcome);

  // --- request_row_locks.cc
  // Locks what the statement is about to read, if it says FOR UPDATE or has caused conflicts.
  Task<bool> LockRowsOf(const Statement& statement);
  bool FindRows(const Statement& statement, std::vector<RowKey>* keys);
  // A lock that cannot be had is done without. `sql`: of the statement that waits.
  Task<bool> LockRows(std::span<const RowKey> keys, LockMode mode, std::string_view sql);
  Task<bool> AwaitRowLock(std::string_view sql);
  Task<bool> LockChangedRows();
  void YieldToRowLocks(Attempt& attempt);
  Task<Next> RunAgainWithRowLocks(Attempt& attempt);

  bool Fail(Error error);
  // While the session's transaction is over and its client has not ended it: what a statement gets.
  // nullopt: run it.
  std::optional<bool> AnswerRolledBack(const PreparedStatement& statement);
  bool RefuseRolledBack();
  void NoteNotBegun();
  // Whether the statement would begin a transaction that outlives the request.
  bool WouldBegin(StatementKind kind) const;
  bool FailToPrepare(int code);
  // Whether there is no time left for what would be begun now; error_ says so.
  bool RefusesLate();
  // Whether a statement may not write, here or now; error_ says why.
  bool RefusesWriting();
  // Whether the user may not write; error_ says so.
  bool RefusesUser(auth::Permission deed);
  Error NotTheWriter() const;
  bool FailWithSqlite(int code);
  bool FailCancelled();
  bool FailInterrupted(Error error);
  absl::Duration TimeLimit() const;  // zero: none
  bool IsWrite(sqlite3_stmt* stmt) const;
  bool CanSendNow(sqlite3_stmt* stmt) const;
  bool IsResponseFull() const;
  bool CheckSize(bool can_send);
  void Abandon(sqlite3_stmt* stmt);
  bool AllReadOnly();
  bool ShouldRunAgain(int code, sqlite3_stmt* stmt);
  // Whether the statement has committed something.
  bool NoteEffects(Control control, bool was_in_transaction, int rc);
  bool FailStatement(int rc, bool has_committed, bool is_rolled_back);
  Task<void> RollBackUnshown();
  void CheckOneShotEnd();
  Response MakeResponse(bool is_last);
  size_t StatementsDone(bool is_last) const;
  bool ShowsData() const;
  Error PresentError(const absl::Status& status) const;
  run::WorkerPool& pool() const;
  // A wait that is over; what is left is for the next.
  void CountWait(Instant since);
  Connection& connection() const { return session_.connection(); }
  sqlite3* db() const { return session_.connection().db(); }

  Session& session_;
  const Request request_;
  const std::shared_ptr<ResponseSink> sink_;
  const SqlOptions& options_;
  const absl::Duration timeout_;
  const size_t max_rows_;

  ResultBuilder results_;
  std::optional<Error> error_;
  size_t statement_index_ = 0;
  size_t begun_at_ = 0;  // the statement that began the last transaction
  size_t shown_ = 0;     // what was done by so many has been answered
  bool is_client_gone_ = false;
  bool shows_data_ = false;  // the reply waits for what it shows or did
  bool is_atomic_write_ = false;
  bool has_written_ = false;
  bool has_checked_version_ = false;
  std::optional<uint32_t> translated_at_;  // the schema's version, while such a statement runs
  bool keeps_shard_locked_ = false;        // it prepares or decides a commit across shards
  bool is_unshown_ = false;                // what the request read or did could not be shown
  // Of timeout_; only waiting counts, be it for a thread, the ticket or a quorum, not running.
  absl::Duration wait_left_;
  Backoff backoff_{absl::Milliseconds(1), absl::Milliseconds(50)};
  const bool is_in_past_;  // time travel
  Lsn snapshot_;           // to here
  // What was appended above it was appended after the request came in.
  const Lsn head_before_;
  bool is_current_ = false;  // this node was the writer after the request came in
  bool has_reached_min_lsn_;
  Lsn last_commit_;  // of the connection, when last looked at
  // The first statement whose commit is not known to be durable.
  std::optional<size_t> first_commit_;
};

template <typename T>
Task<T> RequestRun::AwaitOrCancel(std::function<void(std::function<void(T)>)> start,
                                  run::WorkerPool* resume_on, bool is_interruptible) {
  Callback<T> first(
      [this, is_interruptible, start = std::move(start)](typename Callback<T>::Done done) {
        auto first_of = std::make_shared<FirstOf<T>>(std::move(done));
        session_.WhenCancelled(
            [first_of, session = session_.shared_from_this()] {
              first_of->Call(session->why_cancelled());
            },
            is_interruptible);
        start([first_of](T value) { first_of->Call(std::move(value)); });
      },
      resume_on, run::Now() + wait_left_);
  T value = co_await first;
  session_.WhenCancelled(nullptr);
  co_return value;
}

}  // namespace sextant::sql

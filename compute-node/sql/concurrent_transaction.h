// ConcurrentTransaction: what a session knows of its transaction besides what SQLite knows.
//
// A transaction that runs without the write lock records its statements. At COMMIT it takes the
// lock and catches up with the commits since its snapshot, by a replay.
// - At SERIALIZABLE the replay runs the statements again, and they must show the same results.
// - Below that level it applies the rows that they wrote, which are locked. A statement runs again
//   only to check what no lock protects, and never commits other rows.
// Its states are in transaction_state.h.
//
// Thread-safety: none; it belongs to one session.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/base/instant.h"
#include "common/log/lsn.h"
#include "compute-node/sql/async.h"
#include "compute-node/sql/attempt.h"
#include "compute-node/sql/repeatable_read.h"
#include "compute-node/sql/replay.h"
#include "compute-node/sql/session_locks.h"
#include "compute-node/sql/transaction_record.h"
#include "compute-node/transactions/transaction_state.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {

class RequestContext;
class Session;

class ConcurrentTransaction {
 public:
  using Next = Attempt::Next;

  explicit ConcurrentTransaction(Session* session) : session_(*session) {}

  bool is_concurrent() const { return open_.state == State::kConcurrent; }
  bool is_recorded() const { return IsRecorded(open_.state); }
  bool keeps_write_lock() const { return KeepsWriteLock(open_.state); }

  static bool IsWanted(const RequestContext& context, Begin begin);
  // `opener` has just begun a transaction without the write lock.
  void BeginRecord(const RequestContext& context, std::string opener);
  void BecomeConcurrent();
  void AbandonRecord() { open_.record.Abandon(); }
  // Before the write lock is released, so that the next holder of a row lock learns of the commit.
  void End();

  // --- Around each statement
  // Set if the statement reads at REPEATABLE READ, and the transaction has left its read snapshot.
  RepeatableRead* FindReadSnapshot(const Statement& statement);
  Task<bool> PrepareStatement(RequestContext& context, const Statement& statement);
  void RecordFailureToPrepare(const Statement& statement, int rc);
  // Whether a single write must be wrapped in a transaction, to reserve ids for its triggers.
  bool NeedsOwnTransaction(const RequestContext& context, const Statement& statement) const;
  Task<bool> PrepareAttempt(RequestContext& context, Attempt& attempt);
  void BeginAttempt(Attempt& attempt);
  void EndAttempt(Attempt& attempt, bool stepped, int rc);
  // Takes the locks that the attempt has turned out to need. kDone: its outcome stands.
  Task<Next> LockRows(RequestContext& context, Attempt& attempt, int rc);
  void KeepAttempt(const RequestContext& context, Attempt& attempt, bool stepped, int rc);
  // Records a write with its row images. It runs queries, so SQLite's error must have been read.
  bool KeepRows(RequestContext& context, Attempt& attempt, int rc);
  void FailCommit(RequestContext& context);

  // A transaction that has the write lock and has shown nothing gives way to a row lock: it rolls
  // back, and its statement fails without an error. The request then waits here, and repeats it.
  bool has_given_way() const { return !wanted_.empty(); }
  // It serves a router too, once that has yielded.
  Task<bool> AwaitWanted(RequestContext& context);

  // Takes the write lock, and makes the transaction a plain one.
  Task<bool> Escalate(RequestContext& context);
  // For a router, which takes the write locks of shards in order.
  bool KeepWriteLock(RequestContext& context);
  bool YieldWriteLock(RequestContext& context);

 private:
  using State = TransactionState;
  using Event = TransactionEvent;
  enum class Locking {
    kUndecided,
    kRows,
    kDatabase,  // nobody else held a lock, and it is short
  };
  struct Open {
    State state = State::kPlain;
    TransactionRecord record;                 // if the state has one
    bool is_routed = false;                   // by the router of a sharded database
    TransactionCoordinator::Counted counted;  // if it is or was concurrent
    Instant caught_up_at;
    Locking locking = Locking::kUndecided;
    std::optional<LockKey> awaited;  // by the statement under way, which may not need it after all
    std::vector<LockRequest> blocked;  // of a statement that needs its router to yield first
    std::optional<RepeatableRead> read_snapshot;
  };

  void Enter(Event event);
  void CheckInvariants() const;
  bool is_of_router() const { return IsOfRouter(open_.state); }
  Isolation ChosenIsolation(const Statement& statement) const;
  Isolation IsolationOf(const Statement& statement) const;
  bool IsUncheckedRead(const Statement& statement) const;
  bool IsDormantRead(const Statement& statement) const;
  bool TakesLocks(const RequestContext& context, const Statement& statement) const;
  bool NeedsWriteLock(const Statement& statement) const;
  bool PrepareDeferred(RequestContext& context, const Statement& statement);
  Task<bool> PrepareCommit(RequestContext& context);
  void ChooseLocking(const RequestContext& context);
  // `needs_write_lock`: no ids can be reserved for the statement.
  bool Rewrite(RequestContext& context, Attempt& attempt, bool* needs_write_lock);
  int PlanExactly(const RequestContext& context, Attempt& attempt);
  bool MayReserveForTriggers(const Statement& statement) const;
  void PublishInserts();
  Connection& connection() const;
  SessionLocks& locks() const;

  // --- concurrent_catch_up.cc
  bool IsBehind() const;
  bool NeedsLastCatchUp() const { return IsBehind() || open_.record.has_unchecked_ranges(); }
  bool MayHaveMissedDefinition() const;
  bool WantsNewest(const Statement& statement) const;
  // Whether the statement's level requires a catch-up, or one keeps the transaction's cost linear.
  bool MayCatchUpFor(const Statement& statement) const;
  bool CatchUpFor(RequestContext& context, const Statement& statement);
  // Moves the transaction to the newest state, or rolls it back. Under the write lock, it always
  // checks the ranges.
  bool CatchUp(RequestContext& context, bool checks_ranges = false);
  // The same, but where a result has changed, the transaction stays at its snapshot. Either way, a
  // statement that is not in the record is undone.
  bool TryCatchUp(RequestContext& context);
  bool HasOldReadSnapshot() const;
  // Under the write lock. Gives the read snapshot up if the newest state shows the same to all
  // reads.
  bool TryRenewReadSnapshot(RequestContext& context);
  ReplayResult ReplayRecord(const RequestContext& context, bool checks_ranges = false);
  void NoteConflict(const RecordedStatement* changed);
  bool FailReplay(RequestContext& context, const ReplayResult& result);

  // --- concurrent_row_locks.cc
  Task<Next> LockBeforeReply(RequestContext& context, Attempt& attempt,
                             std::span<const LockRequest> requests, int rc);
  Task<Next> LockUnderWriteLock(RequestContext& context, Attempt& attempt,
                                std::span<const LockRequest> requests);
  Task<bool> LockReplayedRows(RequestContext& context);
  Task<LockTable::Verdict> Await(RequestContext& context, LockRequest request,
                                 std::string_view sql);
  bool FailToLock(RequestContext& context, LockTable::Verdict verdict, bool would_wait);

  Session& session_;
  Open open_;
  Lsn commit_before_;                // the connection's last commit before the first write
  std::vector<LockRequest> wanted_;  // by a statement that has given way
};

}  // namespace sextant::sql

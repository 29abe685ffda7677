// ConcurrentTransaction: what a session knows of its transaction besides what SQLite knows.
//
// A transaction that runs without the write lock records its statements. At COMMIT it takes the
// lock and catches up with the commits since its snapshot, by a replay. A definition is a change of
// the schema or another write that takes no row locks.
// - At SERIALIZABLE the replay runs the statements again, and they must show the same results.
// - Below that level the replay applies the rows that they wrote, which are locked. A statement
//   runs again only to check what no lock protects, and never commits other rows.
//
// transaction_state.h describes the states and enforces these transitions:
//
//   method            from                             to
//   BeginRecord       kPlain                           kDeferred
//   BecomeConcurrent  kDeferred                        kConcurrent
//   PrepareAttempt,   kDeferred, kPinned               kPinned
//     for a locking   kPlain, kExclusive               kExclusive
//     query under     kRouterLocked, kRouterYielded    kRouterLocked
//     the write lock  kRouterExclusive                 kRouterExclusive
//   Escalate          kDeferred, kConcurrent, kPinned  kExclusive
//                     kRouterLocked, kRouterYielded    kRouterExclusive
//   KeepAttempt,      kDeferred                        kPlain
//     when it drops   kPinned                          kExclusive
//     the record      kRouterLocked, kRouterYielded    kRouterExclusive
//   KeepWriteLock     any state with a record          kRouterLocked
//                     any other state                  kRouterExclusive
//   YieldWriteLock    any state with a record          kRouterYielded
//   End               any state                        kPlain
//
// Thread-safety: none; the object belongs to one session.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/base/instant.h"
#include "common/log/lsn.h"
#include "compute-node/sql/async.h"
#include "compute-node/sql/concurrent/attempt.h"
#include "compute-node/sql/concurrent/repeatable_read.h"
#include "compute-node/sql/concurrent/replay.h"
#include "compute-node/sql/concurrent/session_locks.h"
#include "compute-node/sql/concurrent/transaction_record.h"
#include "compute-node/transactions/transaction_state.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {

class RequestContext;
class Session;

class ConcurrentTransaction {
 public:
  explicit ConcurrentTransaction(Session* session) : session_(*session) {}

  bool is_concurrent() const { return open_.state == State::kConcurrent; }
  bool is_sure_of_replay() const { return is_concurrent() && open_.record.is_complete(); }
  bool is_recorded() const { return IsRecorded(open_.state); }
  bool keeps_write_lock() const { return KeepsWriteLock(open_.state); }

  static bool IsWanted(const RequestContext& context, Begin begin);
  // `opener` has just begun a transaction without the write lock.
  void BeginRecord(const RequestContext& context, std::string opener);
  void BecomeConcurrent();
  void AbandonRecord() { open_.record.Abandon(); }
  // The session calls this before it releases the write lock, so that the next holder of a row lock
  // learns of the commit.
  void End();

  // --- Around each statement
  // Returns null unless the statement reads at REPEATABLE READ, and the session's connection has
  // left the read snapshot.
  RepeatableRead* FindReadSnapshot(const Statement& statement);
  Task<bool> PrepareStatement(RequestContext& context, const Statement& statement);
  void RecordFailureToPrepare(const Statement& statement, int rc);
  // Whether a single write must be wrapped in a transaction, to reserve ids for its triggers.
  bool NeedsOwnTransaction(const RequestContext& context, const Statement& statement) const;
  Task<bool> PrepareAttempt(RequestContext& context, Attempt& attempt);
  void BeginAttempt(Attempt& attempt);
  void EndAttempt(Attempt& attempt, bool stepped, int rc);
  // Takes the locks that the attempt has turned out to need. True: its outcome stands.
  Task<bool> LockRows(RequestContext& context, Attempt& attempt, int rc);
  void KeepAttempt(const RequestContext& context, Attempt& attempt, bool stepped, int rc);
  // Records a write with its row images. The caller must have read SQLite's error, because the
  // queries for the images replace it.
  bool KeepRows(RequestContext& context, Attempt& attempt, int rc);
  void FailCommit(RequestContext& context);

  // Returns the row locks of the last statement, which could not get all of them. The request calls
  // this after Rerun::kGaveWay, and a router after YieldWriteLock.
  std::vector<LockRequest> TakeWanted();
  // Waits for such locks in their order, without the write lock.
  Task<bool> AwaitWanted(RequestContext& context, std::vector<LockRequest> wanted,
                         Ticket ticket = {});

  // Takes the write lock until the transaction ends, catches up, and drops the record.
  Task<bool> Escalate(RequestContext& context);
  // A router calls these, because it must take the write locks of shards in order.
  bool KeepWriteLock(RequestContext& context);
  bool YieldWriteLock(RequestContext& context);

 private:
  using State = TransactionState;
  using Event = TransactionEvent;
  // BecomeConcurrent or ChooseLocking decides this once for each transaction.
  enum class Locking {
    kUndecided,
    kRows,
    kDatabase,  // One lock covers all rows, because the transaction is short and was alone.
  };
  struct Open {
    State state = State::kPlain;
    TransactionRecord record;  // The record is incomplete unless IsRecorded(state).
    bool is_routed = false;    // The router of a sharded database began the transaction.
    TransactionCoordinator::Counted counted;  // This is set from BecomeConcurrent until End.
    Instant caught_up_at;
    Locking locking = Locking::kUndecided;
    // The statement has waited for this new exclusive lock, and releases it if its next attempt
    // finds other rows.
    std::optional<LockKey> awaited;
    std::vector<LockRequest> blocked;  // A statement needs these, and its router must yield first.
    std::optional<RepeatableRead> read_snapshot;
  };

  void Enter(Event event);
  void CheckInvariants() const;
  bool is_of_router() const { return IsOfRouter(open_.state); }
  static bool IsAutocommitWrite(const Attempt& attempt) {
    return attempt.is_outside && attempt.is_write;
  }
  Isolation ChosenIsolation(const Statement& statement) const;
  Isolation IsolationOf(const Statement& statement) const;
  // A replay does not check a plain query below SERIALIZABLE.
  bool IsUncheckedRead(const Statement& statement) const;
  // Whether an unchecked read must be checked after all if the transaction goes to another shard.
  bool IsDormantRead(const Statement& statement) const;
  bool TakesLocks(const RequestContext& context, const Statement& statement) const;
  bool EscalatesAtSpill(const Statement& statement) const;
  // Undoes an attempt that was stopped at its spill, and takes the write lock for the next one. A
  // replay at the commit would hold that lock just as long, and do all the work a second time.
  Task<bool> RestartUnderWriteLock(RequestContext& context);
  bool NeedsWriteLock(const Statement& statement) const;
  bool PrepareDeferred(RequestContext& context, const Statement& statement);
  Task<bool> PrepareCommit(RequestContext& context);
  void ChooseLocking(const RequestContext& context);
  // Adds the calls for row locks and reserved ids to the statement. Sets `needs_write_lock` if no
  // ids can be reserved.
  bool Rewrite(RequestContext& context, Attempt& attempt, bool* needs_write_lock);
  int PlanExactly(const RequestContext& context, Attempt& attempt);
  bool MayReserveForTriggers(const Statement& statement) const;
  void PublishInserts();
  Connection& connection() const;
  SessionLocks& locks() const;

  // --- concurrent_record.cc
  bool MayRecord(const Attempt& attempt) const;

  // --- concurrent_catch_up.cc
  bool IsBehind() const;
  bool NeedsLastCatchUp() const { return IsBehind() || open_.record.has_unchecked_ranges(); }
  bool MayHaveMissedDefinition() const;
  bool WantsNewest(const Statement& statement) const;
  // Whether a statement by key that has found no row would find none in the newest state either.
  Task<bool> IsStillAbsent(const RequestContext& context, const Attempt& attempt);
  // Whether the statement's level requires a catch-up, or the transaction can afford one.
  bool MayCatchUpFor(const Statement& statement) const;
  bool CatchUpFor(RequestContext& context, const Statement& statement);
  // Moves the transaction to the newest state, or rolls it back. Under the write lock, the replay
  // always checks the ranges.
  bool CatchUp(RequestContext& context, bool checks_ranges = false);
  // As CatchUp, but if a result has changed, the transaction stays at its snapshot. Either way, a
  // statement that is not in the record is undone.
  bool TryCatchUp(RequestContext& context);
  bool HasOldReadSnapshot() const;
  // Gives the read snapshot up if the newest state shows the same to all reads.
  bool TryRenewReadSnapshot(RequestContext& context);
  ReplayResult ReplayRecord(const RequestContext& context, bool checks_ranges = false);
  void NoteConflict(const RecordedStatement* changed);
  bool FailReplay(RequestContext& context, const ReplayResult& result);

  // --- concurrent_row_locks.cc
  Task<bool> LockBeforeReply(RequestContext& context, Attempt& attempt,
                             std::span<const LockRequest> requests, int rc);
  Task<bool> MustLookAgain(const RequestContext& context, const Attempt& attempt, int rc,
                           bool has_waited);
  Task<bool> LockUnderWriteLock(RequestContext& context, Attempt& attempt,
                                std::span<const LockRequest> requests);
  Task<bool> LockReplayedRows(RequestContext& context);
  Task<LockTable::Verdict> Await(RequestContext& context, LockRequest request, std::string_view sql,
                                 Ticket ticket = {});
  bool FailToLock(RequestContext& context, LockTable::Verdict verdict, bool would_wait);

  Session& session_;
  Open open_;
  Lsn commit_before_;  // This was the connection's last commit before the first write.
  std::vector<LockRequest> wanted_;  // A statement that has given way needs these locks.
};

}  // namespace sextant::sql

// ConcurrentTransaction: what a session knows of its transaction besides what SQLite knows.
//
// A transaction that runs without the write lock records its statements. At COMMIT it takes the
// lock and catches up with the commits since its snapshot. It is valid there if a replay shows its
// client the same results. Row locks decide what a statement shows, so that the replay does.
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
#include "sql/text/statement_text.h"

namespace sextant::sql {

class RequestContext;
class Session;

class ConcurrentTransaction {
 public:
  using Next = Attempt::Next;

  explicit ConcurrentTransaction(Session* session) : session_(*session) {}

  bool is_concurrent() const { return open_.mode == Mode::kConcurrent; }
  bool is_recorded() const { return open_.mode != Mode::kPlain; }
  bool keeps_write_lock() const { return open_.keeps_write_lock; }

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
  Task<bool> PrepareAttempt(RequestContext& context, Attempt& attempt);
  void BeginAttempt(Attempt& attempt);
  void EndAttempt(Attempt& attempt, bool stepped, int rc);
  // Takes the locks that the attempt has turned out to need. kDone: its outcome stands.
  Task<Next> LockRows(RequestContext& context, Attempt& attempt, int rc);
  void KeepAttempt(const RequestContext& context, Attempt& attempt, bool stepped, int rc);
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
  enum class Mode {
    kPlain,       // it is never replayed: it has the write lock, or only reads
    kDeferred,    // it takes the write lock at its first write
    kConcurrent,  // it writes in its own connection, and takes the write lock to commit
  };
  enum class Locking {
    kUndecided,
    kRows,
    kDatabase,  // nobody else held a lock, and it is short
  };
  struct Open {
    Mode mode = Mode::kPlain;
    TransactionRecord record;       // unless it is plain
    bool has_written = false;       // or has tried to, be it only to a temporary table
    bool keeps_write_lock = false;  // until it ends, even before it writes
    // A router has taken the lock for it, and may yield that to keep the order of shards. It is
    // recorded all the same. Once it has yielded, only its record is left.
    bool may_yield = false, has_yielded = false;
    // A result has changed since its snapshot. It can go on reading, and a commit will fail.
    bool is_outdated = false;
    bool is_routed = false;   // by the router of a sharded database
    bool is_counted = false;  // among the concurrent ones at the coordinator
    Instant caught_up_at;
    Locking locking = Locking::kUndecided;
    std::optional<LockKey> awaited;  // by the statement under way, which may not need it after all
    std::vector<LockRequest> blocked;  // of a statement that needs its router to yield first
    std::optional<RepeatableRead> read_snapshot;
  };

  Isolation IsolationOf(const Statement& statement) const;
  bool IsUncheckedRead(const Statement& statement) const;
  bool IsDormantRead(const Statement& statement) const;
  bool TakesLocks(const RequestContext& context, const Statement& statement) const;
  bool NeedsWriteLock(const Statement& statement) const;
  bool WantsNewest(const Statement& statement) const;
  void ChooseLocking(const RequestContext& context);
  // `needs_write_lock`: no ids can be reserved for the statement.
  bool Rewrite(RequestContext& context, Attempt& attempt, bool* needs_write_lock);
  void PublishInserts();
  Connection& connection() const;
  SessionLocks& locks() const;

  // --- concurrent_catch_up.cc
  bool IsBehind() const;
  // Whether a catch-up that is not needed keeps the transaction's cost linear.
  bool IsCatchUpCheap() const;
  // Moves the transaction to the newest state, or rolls it back.
  bool CatchUp(RequestContext& context);
  // The same, but where a result has changed, the transaction stays at its snapshot. Either way, a
  // statement that is not in the record is undone.
  bool TryCatchUp(RequestContext& context);
  bool HasOldReadSnapshot() const;
  // Under the write lock. Gives the read snapshot up if the newest state shows the same to all
  // reads.
  bool TryRenewReadSnapshot(RequestContext& context);
  ReplayResult ReplayRecord(const RequestContext& context);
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

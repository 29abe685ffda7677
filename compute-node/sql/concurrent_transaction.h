// ConcurrentTransaction: what a session knows of its transaction besides what SQLite knows.
//
// A transaction that runs without the write lock records its statements. When it needs the lock, at
// COMMIT or before, it catches up with the commits since its snapshot. It is valid there if a
// replay shows its client the same results, and then goes on as a plain transaction.
//
// Thread-safety: none; it belongs to one session.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/log/lsn.h"
#include "compute-node/sql/async.h"
#include "compute-node/sql/attempt.h"
#include "compute-node/sql/replay.h"
#include "compute-node/sql/transaction_record.h"
#include "compute-node/transactions/conflict_policy.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {

class RequestContext;
class Session;

class ConcurrentTransaction {
 public:
  explicit ConcurrentTransaction(Session* session) : session_(*session) {}

  bool is_concurrent() const { return open_.mode == Mode::kConcurrent; }
  bool is_recorded() const { return open_.mode != Mode::kPlain; }
  bool keeps_write_lock() const { return open_.keeps_write_lock; }

  static bool IsWanted(const RequestContext& context, Begin begin);
  // `opener` has just begun a transaction without the write lock.
  void BeginRecord(const RequestContext& context, std::string opener);
  void BecomeConcurrent(Begin begin);
  void AbandonRecord() { open_.record.Abandon(); }
  // Before the write lock is released, so that the next holder of a row lock learns of the commit.
  void End();

  // --- Around each statement
  Task<bool> PrepareStatement(RequestContext& context, const Statement& statement);
  void RecordFailureToPrepare(const Statement& statement, int rc);
  Task<bool> PrepareToChange(RequestContext& context, Attempt& attempt);
  void BeginAttempt(Attempt& attempt);
  void EndAttempt(const RequestContext& context, Attempt& attempt, bool stepped, int rc);
  Task<Attempt::Next> RunAgainUnderLock(RequestContext& context);
  Task<Attempt::Next> RunAgainWithRowLocks(RequestContext& context, Attempt& attempt);
  void FailCommit(RequestContext& context);

  // Makes the transaction a plain one. `is_lost`: SQLite has rolled it back.
  Task<bool> Escalate(RequestContext& context, bool is_lost = false);
  // For a router, which takes the write locks of shards in order.
  bool KeepWriteLock(RequestContext& context);
  bool YieldWriteLock(RequestContext& context);

 private:
  enum class Mode {
    kPlain,       // it is never replayed: it has the write lock, or only reads
    kDeferred,    // it takes the write lock at its first write
    kConcurrent,  // it writes in its own connection, and takes the write lock to commit
  };
  struct Open {
    Mode mode = Mode::kPlain;
    TransactionRecord record;       // unless it is plain
    bool has_written = false;       // or has tried to, be it only to a temporary table
    bool keeps_write_lock = false;  // it was concurrent, and has the lock until it ends
    // A router has taken the lock for it, and may yield that to keep the order of shards. It is
    // recorded all the same. Once it has yielded, only its record is left.
    bool may_yield = false, has_yielded = false;
    // A result has changed since its snapshot. It can go on reading, and a commit will fail.
    bool is_outdated = false;

    TransactionId id;   // at the coordinator; 0: it has not joined
    Lsn commit_before;  // the connection's last commit when it joined

    bool has_budget = false;              // the setting made it concurrent
    std::optional<TransactionKind> kind;  // from its first statement on
    // The next holder of these locks must see this transaction's commit, as if it had changed them.
    std::vector<RowKey> claimed;
    std::map<RowKey, std::string> lone_reads;  // shapes of statements that share one row's lock
  };

  // The transaction's name at the coordinator, which it joins if it has not.
  TransactionId Join();
  // Tells the coordinator the ids that were inserted under the write lock.
  void PublishInserts();
  bool NeedsWriteLock(const Statement& statement);
  // `needs_write_lock`: no ids can be reserved for the statement.
  bool NameIds(RequestContext& context, Attempt& attempt, bool* needs_write_lock);
  void Record(Attempt& attempt, bool is_stopped, int rc);
  Connection& connection() const;
  TransactionCoordinator& coordinator() const;

  // --- concurrent_catch_up.cc
  bool IsBehind() const;
  // Moves the transaction to the newest state, or rolls it back.
  bool CatchUp(RequestContext& context);
  // The same, but where a result has changed, the transaction stays at its snapshot.
  bool TryCatchUp(RequestContext& context);
  ReplayResult ReplayRecord(const RequestContext& context);
  void NoteConflict(const RecordedStatement* changed);
  bool FailReplay(RequestContext& context, const ReplayResult& result);

  // --- concurrent_row_locks.cc
  // Locks what the statement is about to read, if it says FOR UPDATE or has caused conflicts.
  Task<bool> LockRowsOf(RequestContext& context, const Statement& statement);
  bool FindRows(RequestContext& context, const Statement& statement, std::vector<RowKey>* keys);
  // A lock that cannot be had is done without. `sql`: of the statement that waits.
  Task<bool> LockRows(RequestContext& context, std::span<const RowKey> keys, LockMode mode,
                      std::string_view sql);
  Task<bool> AwaitRowLock(RequestContext& context, std::string_view sql);
  Task<bool> LockChangedRows(RequestContext& context);
  void YieldToRowLocks(Attempt& attempt);

  Session& session_;
  Open open_;
};

}  // namespace sextant::sql

// Session: one client's transaction, settings and requests, which it runs one after the other.
//
// Connections are shared: a session has one while a request runs, and keeps it while a transaction,
// temporary objects or settings of its own are on it.
//
// A request is a coroutine on the executor's pool (request_run.h). A read that is expected to be
// quick is tried on the thread that brings it, which saves waking another one. Between requests a
// session is idle; an open transaction that stays idle too long is rolled back, for it holds the
// write ticket or an old snapshot, and the next request is told.
//
// Thread-safety: Execute, Cancel, Interrupt and Close from any thread. Execute only when the last
// one finished.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/instant.h"
#include "compute-node/sql/concurrent/concurrent_transaction.h"
#include "compute-node/sql/connection.h"
#include "compute-node/sql/snapshot_hold.h"
#include "compute-node/sql/statistics/table_changes.h"
#include "compute-node/volume/write_lock.h"
#include "sql/request/transaction_rules.h"
#include "sql/request/types.h"
#include "sql/session/session_backend.h"

namespace sextant::sql {

class SqlExecutor;

class Session : public std::enable_shared_from_this<Session> {
 public:
  // Made by SqlExecutor.
  explicit Session(SqlExecutor* executor);
  ~Session();

  // Runs one request; its answers go to `sink`, the last with is_last. `finished` is called when
  // the session takes the next one, perhaps inside the call.
  void Execute(Request request, std::shared_ptr<ResponseSink> sink, std::function<void()> finished);
  // Takes the requests that need a router, because the database has turned out to be sharded. Set
  // it before the first request. Without it, they run on this shard alone.
  using Route = std::function<void(Request, std::shared_ptr<ResponseSink>, std::function<void()>)>;
  void SetRoute(Route route) { route_ = std::move(route); }
  // Stops the running statement soon, or what the request waits for, and all later requests. They
  // fail with `why`; OK: the client is gone. What has been committed stays so.
  void Cancel(const absl::Status& why = absl::OkStatus());
  // Stops statements, and their wait for the write lock, with the error `why`, until it is called
  // with OK. The session goes on, and so does a wait for durability.
  void Interrupt(const absl::Status& why);
  // How long it has held the write lock, if it does; from any thread.
  std::optional<absl::Duration> write_lock_time() const;
  LockWaits lock_waits() const;  // from any thread
  // Cancels, rolls back and gives the connection up, now or when the running request ends.
  void Close();
  // The snapshot that it keeps now, and who it is; from any thread.
  std::optional<SnapshotHold> snapshot_hold() const;

  // --- For the request under way, on its thread
  SqlExecutor& executor() { return *executor_; }
  Connection& connection() { return *connection_; }
  // One of the executor's connections.
  Task<absl::StatusOr<std::unique_ptr<Connection>>> Connect(
      ConnectionUse use = ConnectionUse::kSession);
  bool is_cancelled() const { return is_cancelled_ || has_reason_; }
  // What Cancel or Interrupt was given; OK: neither gave a reason.
  absl::Status why_stopped() const;
  // The same, or that the client is gone.
  absl::Status why_cancelled() const;
  // Interrupt and the time limit stop `stmt` alone; null: no statement. Zero: there is no limit.
  void SetRunning(sqlite3_stmt* stmt, absl::Duration time_limit = absl::ZeroDuration());
  bool ShouldStop() const;
  std::optional<absl::Duration>& time_limit() { return time_limit_; }
  bool holds_write_lock() const { return write_guard_.is_held(); }
  void SetAwaitsWriteLock(bool awaits);  // each true is followed by a false
  void TakeWriteLock(compute::WriteLock::Guard guard);
  compute::WriteLock::Guard HandOverWriteLock();
  bool can_be_routed() const { return route_ != nullptr; }
  // Lets the write ticket go unless a write transaction is open: right after its commit is
  // appended, before it is durable, so that commits follow each other closely.
  void ReleaseWriteLockIfDone();
  // While it is set, ReleaseWriteLockIfDone keeps the lock.
  void SetKeepsWriteLock(bool keeps) { keeps_write_lock_ = keeps; }
  SessionLocks& locks() { return locks_; }
  bool has_named_locks() const { return locks_.has_named(); }
  ConcurrentTransaction& transaction() { return transaction_; }
  // By the open transaction, while the setting auto_statistics is on.
  TableChanges::Rows& changed_rows() { return changed_rows_; }
  TransactionRules& rules() { return rules_; }
  bool is_read_only() const { return is_read_only_; }
  void SetReadOnly(bool is_read_only) { is_read_only_ = is_read_only; }
  // On the thread that brought the request or its page: nothing may wait or take long.
  bool runs_here() const { return runs_here_; }
  void LeaveHere() { runs_here_ = false; }
  // Where the open transaction stands, once it has read or written.
  const std::optional<Lsn>& snapshot() const { return snapshot_; }
  void NoteSnapshot();
  void MoveSnapshot(Lsn snapshot) { snapshot_ = snapshot; }
  // The next snapshot is the newest state, durable or not.
  void ReadNewestState();
  bool is_in_past() const { return is_in_past_; }
  void SetInPast() { is_in_past_ = true; }
  // Calls `wake` on the pool when the client goes, or has gone; null: never mind. Not when the node
  // closes the session: what is waited for then is still answered.
  void WhenCancelled(std::function<void()> wake, bool is_interruptible = false);
  // Calls `disconnect` shortly after the session is killed, or if it is already.
  void WhenKilled(std::function<void()> disconnect);
  void RollBack();
  // The same, for a reason that the client is told. `why` is as in TransactionRules::NoteAbort.
  void Abort(std::string why);
  void NoteStatement(std::string_view sql);
  bool in_transaction() const { return connection_ != nullptr && connection_->in_transaction(); }
  absl::Duration IdleLimit() const;  // of the open transaction

 private:
  friend class SqlExecutor;
  enum class State { kIdle, kBusy, kRollingBack, kClosed };

  void NoteClient(std::string client);
  void Attach(std::unique_ptr<Connection> connection);
  // The connection, unless the session has something of its own on it; with mutex_ held.
  std::unique_ptr<Connection> Detach();

  // A request that has come.
  struct Turn {
    std::function<void()> run;
    Instant limit;  // of its time
  };

  bool NeedsRouter(const Request& request) const;
  // Whether the request may be tried on this thread; then the session is busy with it, and has a
  // connection.
  bool BeginHere(const Request& request);
  // Starts a request now, or when the idle transaction's rollback is over. False: closed.
  bool TakeIn(Turn turn);
  void BecomeBusy(Turn turn);  // with mutex_ held
  void Start(Request request, std::shared_ptr<ResponseSink> sink, std::function<void()> finished);
  void RefuseUnconnected(const Request& request, const absl::Status& why,
                         const std::shared_ptr<ResponseSink>& sink,
                         const std::function<void()>& finished);
  void EndRequest(const std::function<void()>& finished);
  void ArmIdleTimer(absl::Duration delay);  // with mutex_ held
  void OnIdleTimer();
  void DropConnection();

  SqlExecutor* const executor_;
  std::unique_ptr<Connection> connection_;  // null: see Attach
  // These two are those of the last connection, for the next.
  Connection::Writes writes_;
  Lsn position_;
  compute::WriteLock::Guard write_guard_;
  std::atomic<bool> awaits_write_lock_{false};
  Route route_;
  bool keeps_write_lock_ = false;
  SessionLocks locks_;
  ConcurrentTransaction transaction_{this};
  TransactionRules rules_;
  TableChanges::Rows changed_rows_;
  std::atomic<bool> is_concurrent_{false};       // transaction_, as the last request left it
  std::atomic<bool> may_fail_if_behind_{false};  // as in SnapshotHold, after the last statement
  bool runs_here_ = false;
  bool is_read_only_ = false;  // the open transaction was begun READ ONLY
  std::optional<Lsn> snapshot_;
  bool is_in_past_ = false;  // the open transaction reads as of a time
  std::atomic<bool> is_cancelled_{false};
  std::atomic<bool> has_reason_{false};       // why_stopped() is not OK
  std::optional<absl::Duration> time_limit_;  // set by PRAGMA max_execution_time
  sqlite3_stmt* running_ = nullptr;
  Instant deadline_ = Instant::Max();                  // of running_
  std::atomic<Instant> locked_since_{Instant::Max()};  // max: it does not hold the write lock
  Lsn locked_at_;                                      // the head when the write lock was taken

  mutable std::mutex mutex_;  // of what follows, and of connection_'s end
  State state_ = State::kIdle;
  std::optional<Turn> waiting_;  // a request that came while kRollingBack
  std::function<void()> wake_;   // what the request under way waits for
  bool is_client_gone_ = false;
  bool is_wait_interruptible_ = false;
  std::function<void()> disconnect_;
  absl::Status why_killed_, why_interrupted_;
  bool is_close_wanted_ = false;
  Instant idle_since_;
  Instant timer_due_ = Instant::Max();  // of the next idle timer; max: none
  std::string client_, statement_;      // for snapshot_hold()
};

}  // namespace sextant::sql

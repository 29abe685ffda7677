// SqlExecutor: everything SQL on one engine, such as an open volume; sessions, one-shot batches,
// their threads and limits.
//
// Thread-safety: all methods from any thread. It outlives its sessions: Stop() ends them and waits.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/run/worker_pool.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/sql/concurrent/contention_watch.h"
#include "compute-node/sql/engine.h"
#include "compute-node/sql/rows/coordinator.h"
#include "compute-node/sql/session.h"
#include "compute-node/sql/statement_watch.h"
#include "compute-node/sql/statistics/table_changes.h"
#include "compute-node/volume/write_lock.h"
#include "sql/request/types.h"

namespace sextant::sql {

class ShardEngine;

struct SqlOptions {
  int threads = 0;  // 0: four per core, at least eight; those whose work takes long do not count
  size_t max_sessions = 1024;  // batches under way count too; see LockWaiters
  // Opened without a wait, and kept open for whoever asks next; more are while there is memory.
  size_t max_idle_connections = 64;
  absl::Duration default_timeout = absl::Seconds(10);
  absl::Duration max_execution_time;  // of a statement whose session sets none; zero: no limit
  absl::Duration idle_write_limit = absl::Seconds(30);
  absl::Duration idle_read_limit = absl::Minutes(5);
  // For the row locks of one request. Its timeout is a limit, too.
  absl::Duration max_row_lock_wait = absl::InfiniteDuration();
  uint64_t small_table_bytes = 16 << 20;  // A change of such a table takes about a second.
  size_t max_rows_per_response = 1000;
  size_t max_response_bytes = 1 << 20;
  // A result that cannot be sent in parts (a batch, rows of a commit not yet durable) is at most so
  // long.
  size_t max_buffered_bytes = 16 << 20;
  // This node only reads: a statement that writes is refused, and the refusal names the writer, if
  // it is known. A plain BEGIN starts a transaction that reads.
  bool is_read_only = false;
  std::function<std::optional<NodeAddress>()> find_writer;  // may be empty; thread-safe
  StatementWatch* watch = nullptr;        // hears of every statement, and outlives the executor
  ContentionWatch* contention = nullptr;  // likewise, of concurrent transactions
  ShardEngine* shard = nullptr;           // the executor's engine; null: it serves no routers
  ConnectionOptions connection;
};

class SqlExecutor {
 public:
  // Both outlive the executor.
  SqlExecutor(compute::PageVolume* volume, compute::WriteLock* write_lock, SqlOptions options);
  SqlExecutor(SqlEngine* engine, compute::WriteLock* write_lock, SqlOptions options);
  ~SqlExecutor();  // Stop()
  SqlExecutor(const SqlExecutor&) = delete;

  // RESOURCE_EXHAUSTED: too many sessions. UNAVAILABLE: stopping, or the database cannot be read.
  // `client`: for people, where its requests come from. Not `is_counted`: it is opened even
  // where there are too many.
  absl::StatusOr<std::shared_ptr<Session>> OpenSession(std::string client = {},
                                                       bool is_counted = true);

  // Runs one request on a connection of its own and calls `done` once with its only response.
  // Returns a function that cancels it.
  std::function<void()> Batch(Request request, std::function<void(Response)> done,
                              std::string client = {});

  // `request` waits from now on, if it does not already. Returns when its time is over.
  Instant StartClock(Request* request) const;
  // The request's own timeout, or else the default.
  absl::Duration TimeoutOf(const Request& request) const;

  // Refuses new work with `why` (UNAVAILABLE) and stops what runs; returns at once.
  void CloseSessions(const absl::Status& why);
  // The same, if that was not asked for yet; then rolls open transactions back, and waits until
  // every request has ended: those that wait for durability, until the volume releases them or
  // their deadline.
  void Stop();

  size_t open_sessions() const;
  // Sessions and batches that keep a snapshot now, the oldest first.
  std::vector<SnapshotHold> SnapshotHolds() const;
  // OK, or what CloseSessions was given.
  absl::Status why_closed() const;

  // Whether the database is known to have several shards, so that clients need a router.
  bool is_sharded() const;

  // --- for sessions
  void NoteSharded() { is_sharded_.store(true, std::memory_order_release); }
  run::WorkerPool& pool() { return *pool_; }
  compute::WriteLock& write_lock() { return *write_lock_; }
  SqlEngine& engine() { return *engine_; }
  TransactionCoordinator& coordinator() { return *coordinator_; }
  ContentionWatch& contention() {
    return options_.contention != nullptr ? *options_.contention : own_contention_;
  }
  TableChanges& table_changes() { return table_changes_; }
  const SqlOptions& options() const { return options_; }
  void SessionGone();
  // The sessions that wait for a lock. Up to max_sessions of each kind do not count as open, so
  // that a crowd behind a long transaction leaves room for readers.
  struct LockWaiters {
    std::atomic<size_t> of_write_lock{0}, of_rows{0}, of_shards{0};
  };
  LockWaiters& lock_waiters() { return lock_waiters_; }
  // A connection for one request, or for as long as its session has something of its own on it.
  // Each holds the whole schema in memory: where there are many, one is waited for, for a moment,
  // before another is opened. RESOURCE_EXHAUSTED: there is no memory for more. Calls back inside
  // the call, on the pool, or where a connection is given back.
  using Connected = absl::StatusOr<std::unique_ptr<Connection>>;
  void Connect(ConnectionUse use, std::function<void(Connected)> done);
  // For a read on the thread that brought it: a connection on which the statement is prepared and
  // was quick lately. Null: there is none now.
  std::unique_ptr<Connection> TakeQuick(const std::string& sql);
  // With nothing of its user's left on it.
  void GiveBack(std::unique_ptr<Connection> connection,
                ConnectionUse last_use = ConnectionUse::kSession);
  void Drop(std::unique_ptr<Connection> connection);

 private:
  struct Idle {
    std::unique_ptr<Connection> connection;
    Instant since;
    ConnectionUse last_use;
  };
  // The last that was given back from this use, or else the end. The mutex must be held.
  std::deque<Idle>::iterator FindIdle(ConnectionUse use);
  Connected OpenConnection();
  void EndWait(uint64_t number);

  const std::unique_ptr<SqlEngine> owned_engine_;  // over a volume
  SqlEngine* const engine_;
  compute::WriteLock* const write_lock_;
  const SqlOptions options_;
  std::atomic<bool> is_sharded_{false};
  // A prepared commit keeps its locks, and may outlast the executor.
  const std::shared_ptr<TransactionCoordinator> coordinator_ =
      std::make_shared<TransactionCoordinator>();
  ContentionWatch own_contention_;
  TableChanges table_changes_;
  LockWaiters lock_waiters_;
  std::unique_ptr<run::WorkerPool> pool_;

  mutable std::mutex mutex_;
  run::Condition gone_;                                         // a session or a connection
  absl::Status why_closed_;                                     // not OK: no new work
  size_t open_ = 0;                                             // sessions
  size_t connections_ = 0;                                      // open, or being opened
  std::vector<std::weak_ptr<Session>> sessions_;                // may hold dead ones
  std::deque<Idle> idle_;                                       // the last used at the end
  std::map<uint64_t, std::function<void(Connected)>> waiting_;  // in the order of their coming
  uint64_t next_wait_ = 0;
};

}  // namespace sextant::sql

// RouterBackends puts routers behind the sessions of a compute node or an edge. A router blocks,
// so its requests run on threads of their own, which start with the first session. A statement of
// one key is sent by the thread that brings it, which also takes the answer to a quick read.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <set>

#include "absl/status/status.h"
#include "common/run/quick_wait.h"
#include "common/run/worker_pool.h"
#include "shards/router/router_session.h"
#include "sql/session/client_session.h"
#include "sql/session/session_backend.h"
#include "sql/shard/shards.h"

namespace sextant::shard {

class RouterBackend : public sql::SessionBackend {
 public:
  // As its last request has left it.
  virtual bool in_transaction() const = 0;
};

class RouterBackends {
 public:
  using MakeShards = std::function<std::unique_ptr<Shards>(const sql::SessionClient&)>;

  // A client that takes none of a query's rows for `client_patience` is disconnected.
  explicit RouterBackends(MakeShards make_shards, absl::Duration client_patience = absl::Minutes(5))
      : make_shards_(std::move(make_shards)), client_patience_(client_patience) {}
  // Outlives its backends.
  ~RouterBackends();

  // Whether a request needs a router even while the database has one shard.
  static bool IsNeededFor(const sql::Request& request);

  std::shared_ptr<RouterBackend> Open(const sql::SessionClient& client);
  // Cancels the backends that there are. They may wait for the very node that is changing its role.
  void CancelAll(const absl::Status& why);
  // The same, and waits until their requests have ended. No backend may be opened afterwards.
  void Stop(const absl::Status& why);

 private:
  class Backend;

  const MakeShards make_shards_;
  const absl::Duration client_patience_;
  run::QuickWait quick_wait_;
  std::atomic<int> busy_ = 0;  // requests under way
  std::mutex mutex_;           // of what follows
  std::set<Backend*> open_;
  std::unique_ptr<ShardRouter> router_;
  std::unique_ptr<run::WorkerPool> pool_;
};

}  // namespace sextant::shard

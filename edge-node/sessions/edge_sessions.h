// EdgeSessions is the session registry of an edge. Its sessions run on the compute nodes of the
// regions.
//
// A session holds one on a node only while a request is under way, or something of its client's
// is on it: a transaction, settings, a write whose last_insert_rowid() may be asked for. Where the
// next request goes is decided anew. No thread waits for a client, or for a node that shares its
// connections.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>

#include "absl/time/time.h"
#include "common/run/expiring_map.h"
#include "common/run/quick_wait.h"
#include "common/run/worker_pool.h"
#include "edge-node/regions/regions.h"
#include "edge-node/sessions/read_your_writes.h"
#include "sql/session/session_registry.h"

namespace sextant::edge {

class EdgeSessions final : public sql::SessionRegistry {
 public:
  // Both outlive the sessions. A request may look for a node for `timeout`, during a failover too.
  EdgeSessions(Regions* regions, run::WorkerPool* pool, absl::Duration timeout,
               ReadOptions reads = {});

  // Gives a session a router in place of the regions, or null. Set it before the first session.
  using OpenRouter = std::function<std::shared_ptr<sql::SessionBackend>(const sql::SessionClient&)>;
  void SetRouters(OpenRouter open_router) { open_router_ = std::move(open_router); }

  absl::Status CheckServing() override;

  // Nothing more is run. What runs is cancelled after `patience`.
  void EndAll(const absl::Status& why, absl::Duration patience);
  bool is_in_use() const { return has_sessions() || shared_.busy > 0; }
  // To be called now and then.
  void EverySecond() { shared_.tokens.Expire(run::Now()); }

  // What all sessions have in common; for them.
  struct Shared {
    Regions& regions;
    run::WorkerPool& pool;
    const absl::Duration timeout;
    const ReadOptions reads;
    // The LSN tokens of clients.
    run::ExpiringMap<uint64_t> tokens{absl::Minutes(10)};
    run::QuickWait quick_wait = {};
    std::atomic<int> busy{0};           // requests under way
    std::atomic<uint64_t> last_key{0};  // of a backend; starts at random
  };

 private:
  absl::StatusOr<std::shared_ptr<sql::SessionBackend>> OpenBackend(const sql::SessionClient& client,
                                                                   bool is_counted) override;

  Shared shared_;
  OpenRouter open_router_;
  std::mutex mutex_;  // of what follows
  absl::Status why_stopped_;
};

}  // namespace sextant::edge

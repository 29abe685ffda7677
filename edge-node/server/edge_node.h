// EdgeNode: the process of an edge: its listeners, and behind them the regions.
#pragma once

#include <memory>

#include "absl/status/status.h"
#include "common/rpc/server.h"
#include "common/run/periodic_task.h"
#include "common/run/worker_pool.h"
#include "edge-node/console/console_proxy.h"
#include "edge-node/regions/regions.h"
#include "edge-node/routes/route_watch.h"
#include "edge-node/server/edge_databases.h"
#include "edge-node/server/edge_flags.h"
#include "edge-node/server/edge_regions.h"
#include "edge-node/server/edge_shards.h"
#include "edge-node/sessions/edge_logins.h"
#include "edge-node/sessions/edge_sessions.h"
#include "frontend/listeners.h"

namespace sextant::edge {

class EdgeNode {
 public:
  explicit EdgeNode(EdgeFlags flags);
  ~EdgeNode() { Stop(); }

  // Listens, and knows the regions when it returns. An error: it cannot.
  absl::Status Start();
  void Stop();

 private:
  absl::Status CheckRoutesKnown() const;
  void UsersChanged();
  void WarnOfExposure() const;
  void WarnOfPlaintext() const;
  absl::Duration EverySecond();

  const EdgeFlags flags_;
  Regions regions_;
  EdgeRegions listed_regions_{&flags_, &regions_};
  std::unique_ptr<RouteWatch> routes_;  // null: there is no etcd
  run::WorkerPool pool_;
  EdgeLogins logins_;
  EdgeShards shards_{flags_.databases_file};
  EdgeSessions sessions_;
  EdgeDatabases databases_{&flags_, &pool_};
  frontend::Listeners listeners_{&sessions_, &logins_, flags_.http, kMainDatabase, &databases_};
  ConsoleProxy console_{flags_.node, &regions_, &logins_, listeners_.sql_handler()};
  std::unique_ptr<rpc::Server> server_;
  run::PeriodicTask seconds_;  // last: its thread uses all of the above
};

}  // namespace sextant::edge

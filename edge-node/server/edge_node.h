// EdgeNode: the process of an edge: its doors, and behind them the regions.
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "common/rpc/server.h"
#include "common/run/timer_queue.h"
#include "common/run/worker_pool.h"
#include "edge-node/regions/regions.h"
#include "edge-node/routes/route_watch.h"
#include "edge-node/server/edge_flags.h"
#include "edge-node/sessions/edge_logins.h"
#include "edge-node/sessions/edge_sessions.h"
#include "frontend/http/hrana_door.h"
#include "frontend/http/http_server.h"
#include "frontend/mysql/mysql_server.h"
#include "frontend/planetscale/planetscale_door.h"

namespace sextant::edge {

class EdgeNode {
 public:
  explicit EdgeNode(EdgeFlags flags);
  ~EdgeNode() { Stop(); }

  // Listens, and knows the regions when it returns. An error: it cannot.
  absl::Status Start();
  void Stop();

 private:
  absl::Status OpenDoors();
  absl::Status CheckRoutesKnown() const;
  void UsersChanged();
  void WarnOfExposure() const;
  void EverySecond();

  const EdgeFlags flags_;
  Regions regions_;
  std::unique_ptr<RouteWatch> routes_;  // null: there is no etcd
  run::WorkerPool pool_;
  EdgeLogins logins_;
  EdgeSessions sessions_;
  frontend::HranaDoor hrana_{&sessions_, std::chrono::minutes(1), &logins_};
  frontend::PlanetscaleDoor planetscale_{&sessions_, &hrana_, &logins_};
  std::unique_ptr<frontend::ServerTls> door_tls_;  // null: no TLS
  std::unique_ptr<frontend::HttpServer> http_;     // null: not asked for
  std::unique_ptr<frontend::MysqlServer> mysql_;   // likewise
  std::unique_ptr<rpc::Server> server_;
  run::TimerQueue seconds_;  // last: its thread uses all of the above
};

}  // namespace sextant::edge

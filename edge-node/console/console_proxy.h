// ConsoleProxy: serves the console at an edge, by passing its requests to a compute node.
//
// The node checks logins, roles, origins and host names as for a direct request. The edge checks
// the login first, so whoever may not run SQL here sees nothing of the cluster either.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "common/auth/authenticator.h"
#include "common/run/worker_pool.h"
#include "edge-node/console/node_request.h"
#include "edge-node/regions/regions.h"
#include "frontend/http/http_server.h"

namespace sextant::edge {

class ConsoleProxy final : public frontend::HttpHandler {
 public:
  // `edge`: its name. All others outlive the proxy, and `others` gets all other paths.
  ConsoleProxy(std::string edge, Regions* regions, auth::Authenticator* logins,
               frontend::HttpHandler* others)
      : edge_(std::move(edge)), regions_(*regions), logins_(*logins), others_(*others) {}

  void Handle(frontend::HttpRequest request, std::shared_ptr<frontend::HttpAnswer> answer) override;
  void EverySecond() override { others_.EverySecond(); }
  // No answer is used after it has returned.
  void Stop();

 private:
  static constexpr int kThreads = 8;
  static constexpr size_t kMaxQueued = 64;

  void RefuseLogin(const frontend::HttpRequest& request, const absl::Status& why,
                   frontend::HttpAnswer& answer) const;
  absl::StatusOr<NodeReply> Forward(const frontend::HttpRequest& request);

  const std::string edge_;
  Regions& regions_;
  auth::Authenticator& logins_;
  frontend::HttpHandler& others_;
  std::atomic<bool> is_stopping_{false};
  run::WorkerPool pool_{"console", kThreads, kMaxQueued};  // last: uses all of the above
};

}  // namespace sextant::edge

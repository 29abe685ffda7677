// MetricsServer: GET /metrics over HTTP, in Prometheus's text format, for one process; and GET
// /status, where it has one.
//
// Not prometheus-cpp's own Exposer: that one takes two seconds to stop, which every restart of a
// node would wait for.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace prometheus {
class Collectable;
}

namespace sextant::rpc {

// Each path answers 200, or 503 with the message of its error.
using HealthPaths = std::map<std::string, std::function<absl::Status()>>;

class MetricsServer {
 public:
  virtual ~MetricsServer() = default;  // stops
  // `listen` is "host:port"; port 0 picks one. UNAVAILABLE: it cannot be bound.
  // INVALID_ARGUMENT: it is not that. `status` makes the JSON of /status; null: there is none.
  static absl::StatusOr<std::unique_ptr<MetricsServer>> Start(
      const std::string& listen, std::vector<std::shared_ptr<prometheus::Collectable>> collectables,
      std::function<std::string()> status = nullptr, const HealthPaths& checks = {});
  virtual int port() const = 0;  // as bound
};

}  // namespace sextant::rpc

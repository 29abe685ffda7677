// What every Sextant server process does the same way: listen, health, reflection, metrics, stop.
//
// A main.cc hands its gRPC services to Server::Start, which adds gRPC health and reflection on the
// gRPC port and Prometheus text at http://HOST:PORT/metrics. Health says NOT_SERVING until
// SetReady(true). SIGTERM and SIGINT are a graceful stop: PrepareServerProcess first, then
// WaitForStopSignal, then Stop.
//
// With TLS on (tls.h) the gRPC port takes nothing else, and by default only clients with a
// certificate of the cluster's authority. /metrics is plain HTTP: keep it on a private address.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/rpc/channel.h"
#include "common/rpc/local_address.h"
#include "common/rpc/metrics_server.h"

namespace grpc {
class Service;
}
namespace prometheus {
class Collectable;
class Registry;
}  // namespace prometheus

namespace sextant::rpc {

struct ServerOptions {
  std::string listen = "127.0.0.1:0";          // gRPC; port 0 picks a free one
  std::string metrics_listen = "127.0.0.1:0";  // HTTP /metrics; empty: none
  // When not empty: once both ports are bound, {"listen": "host:port", "metrics": "host:port",
  // "pid": N} is written here (atomically), so that a supervisor can find ports that were picked.
  std::string ready_file;
  // Pings a connection that has been silent for so long, and closes it, with its calls, when the
  // ping is not answered in so long: a client that vanished holds nothing for ever.
  int keepalive_interval_ms = kQuietIntervalMs;
  int keepalive_timeout_ms = kQuietTimeoutMs;
  // When set, `listen` takes channels of frames too (common/channel), and gives their sockets to
  // this, with TLS before its handshake (tls_context.h).
  std::function<void(int fd)> take_frames = nullptr;
  // With TLS: clients without a certificate come in, too; the services ask them who they are.
  bool lets_users_in = false;
  // The port tells only health or addresses, so it admits every account (channel/peer_account.h).
  bool is_public = false;
  // When set, the metrics address has its JSON at /status.
  std::function<std::string()> status = nullptr;
  HealthPaths checks = {};  // The metrics address answers them.
};

class Server {
 public:
  virtual ~Server() = default;  // stops, if still running
  // Binds and starts to serve. UNAVAILABLE: an address is taken or not ours; the message names it.
  // INVALID_ARGUMENT: an address is not HOST:PORT. `services` outlive the server; `metrics` (may be
  // null) and `collectables` are what /metrics shows.
  static absl::StatusOr<std::unique_ptr<Server>> Start(
      const ServerOptions& options, const std::vector<grpc::Service*>& services,
      std::shared_ptr<prometheus::Registry> metrics,
      std::vector<std::shared_ptr<prometheus::Collectable>> collectables = {});
  virtual const std::string& address() const = 0;          // as bound, "127.0.0.1:40123"
  virtual const std::string& metrics_address() const = 0;  // empty when none
  virtual void SetReady(bool is_ready) = 0;  // for health checks and systemd; false at first
  // Refuses new calls, lets calls under way finish for up to `grace_ms`, then cancels them.
  virtual void Stop(int grace_ms = 3000) = 0;
};

// Call first in main(). Blocks SIGTERM and SIGINT in this thread and all it starts later, so that
// WaitForStopSignal finds them; ignores SIGPIPE; turns off what a debug build of Abseil checks.
// It also raises the limit of open files.
void PrepareServerProcess();
// Waits for one of them and returns it. It stays pending: a process that begins anew at that very
// moment, instead of ending, finds it again. Or returns 0, and says so in the log, when one of
// `folders` was deleted: a server whose files are gone keeps nothing that it takes, and nobody
// would find it to stop it. Empty names are passed over; a folder that is renamed is still there.
int WaitForStopSignal(const std::vector<std::string>& folders = {});
// The folder that a server started with these options has its ready file in; empty: none.
std::string ReadyFolder(const ServerOptions& options);
// Waits for one of them for so long; nullopt: none came.
std::optional<int> AwaitStopSignal(absl::Duration timeout);

}  // namespace sextant::rpc

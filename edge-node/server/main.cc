// sextant-edge-node: takes clients near to where they are, and has their statements run in regions.
#include <spdlog/spdlog.h>

#include <exception>
#include <iostream>
#include <utility>

#include "common/args/command.h"
#include "common/base/status.h"
#include "common/fleet/memory_watch.h"
#include "common/rpc/end_process.h"
#include "common/rpc/flags.h"
#include "common/rpc/logging.h"
#include "common/rpc/server.h"
#include "common/rpc/server_watchdog.h"
#include "edge-node/server/edge_flags.h"
#include "edge-node/server/edge_node.h"
#include "frontend/listeners.h"
#include "sql/session/memory_budget.h"

namespace sextant::edge {
namespace {

absl::Status Run(EdgeFlags flags) {
  const std::string folder = rpc::ReadyFolder(flags.common.server);
  const auto memory_watch = fleet::WatchMemoryShares(
      flags.fleet_file, [given = flags.sql_memory_bytes](const fleet::MemoryShares& shares) {
        sql::HeapBudget().SetLimit(static_cast<int64_t>(given.value_or(shares.edge_sql)));
      });
  EdgeNode node(std::move(flags));
  RETURN_IF_ERROR(node.Start());
  const int signal = rpc::WaitForStopSignal({folder});
  spdlog::info("edge node stops{}", rpc::Fields("signal", signal));
  return absl::OkStatus();
}

int Main(int argc, char** argv) {
  args::Command app(
      "A SQL proxy for nearby clients, over HTTP and the MySQL protocol. It sends reads to the "
      "nearest region and writes to the primary region.",
      "sextant-edge-node");
  EdgeFlags flags;
  AddEdgeFlags(&app, &flags);
  if (const auto exit_code = rpc::ParseFlags(&app, argc, argv)) return *exit_code;
  flags.config_file = app.ConfigFile();
  flags.common.log.process = "edge-node";
  flags.common.log.node = flags.node;
  absl::Status usage = CheckEdgeFlags(&flags);
  if (usage.ok() && !rpc::MayBeInsecure(flags.common)) {
    usage = frontend::CheckListenersAreClosed(flags.http_listen, flags.mysql_listen,
                                              flags.listener_tls, flags.needs_login);
  }
  if (usage.ok()) usage = rpc::SetUpLogging(flags.common.log);
  if (!usage.ok()) {
    std::cerr << "sextant-edge-node: " << usage.message() << "\n";
    return rpc::kExitUsage;
  }
  rpc::PrepareServerProcess();
  const rpc::ServerWatchdog watchdog;
  const absl::Status status = Run(std::move(flags));
  if (status.ok()) return 0;
  spdlog::error("the edge node cannot run{}", rpc::Fields("error", status));
  return rpc::kExitFailure;
}

}  // namespace
}  // namespace sextant::edge

int main(int argc, char** argv) {
  try {
    sextant::rpc::EndProcess(sextant::edge::Main(argc, argv));
  } catch (const std::exception& error) {  // of a library; none of ours throws
    std::cerr << "sextant-edge-node: " << error.what() << "\n";
    sextant::rpc::EndProcess(sextant::rpc::kExitFailure);
  }
}

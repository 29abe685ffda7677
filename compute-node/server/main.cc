// sextant-compute-node: opens a volume over six storage nodes and serves SQL and the log service.
#include <spdlog/spdlog.h>

#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include "common/args/command.h"
#include "common/base/status.h"
#include "common/fleet/memory_watch.h"
#include "common/rpc/end_process.h"
#include "common/rpc/flags.h"
#include "common/rpc/logging.h"
#include "common/rpc/server.h"
#include "common/rpc/server_watchdog.h"
#include "compute-node/pages/cache_limit.h"
#include "compute-node/server/compute_flags.h"
#include "compute-node/server/crash_restart.h"
#include "compute-node/server/node.h"
#include "frontend/listeners.h"
#include "sql/session/memory_budget.h"
#include "sql/sqlite/version.h"

namespace sextant::server {
namespace {

std::unique_ptr<fleet::FileWatch> WatchMemory(const ComputeFlags& flags, bool has_cache_size) {
  const auto use = [given = flags.sql_memory_bytes,
                    has_cache_size](const fleet::MemoryShares& shares) {
    sql::HeapBudget().SetLimit(static_cast<int64_t>(given.value_or(shares.sql)));
    if (!has_cache_size) compute::page_cache_limit = shares.page_cache;
  };
  return fleet::WatchMemoryShares(flags.fleet_file, use);
}

// Serves until a stop signal, then drains. An error: it could not serve, or its role failed.
absl::Status Run(ComputeFlags flags) {
  const std::vector<std::string> folders = {flags.binlog.data_dir,
                                            rpc::ReadyFolder(flags.common.server)};
  Node node(std::move(flags));
  RETURN_IF_ERROR(node.Start());
  const int signal = rpc::WaitForStopSignal(folders);
  spdlog::info("compute node is stopping{}", rpc::Fields("signal", signal));
  return node.Stop();
}

int Main(int argc, char** argv) {
  args::Command app(
      "Opens a Sextant volume over six storage nodes; serves SQL (SqlService) and the log service "
      "(VolumeService).",
      "sextant-compute-node");
  ComputeFlags flags;
  AddComputeFlags(&app, &flags);
  app.set_version_flag("--version", sql::WithSqliteVersion(rpc::VersionLine(app.get_name())));
  if (const auto exit_code = rpc::ParseFlags(&app, argc, argv)) return *exit_code;
  flags.config_file = app.ConfigFile();
  flags.common.log.process = "compute-node";
  flags.common.log.node = flags.node;
  absl::Status usage = CheckComputeFlags(&flags);
  if (usage.ok()) usage = rpc::CheckListenIsClosed(flags.common);
  if (usage.ok() && !rpc::MayBeInsecure(flags.common)) {
    usage = frontend::CheckListenersAreClosed(flags.http_listen, flags.mysql_listen,
                                              flags.listener_tls, flags.needs_login);
  }
  if (usage.ok()) usage = rpc::SetUpLogging(flags.common.log);
  if (!usage.ok()) {
    std::cerr << "sextant-compute-node: " << usage.message() << "\n";
    return rpc::kExitUsage;
  }
  rpc::PrepareServerProcess();
  RestartAfterCrashes(argv, &flags);
  const rpc::ServerWatchdog watchdog({.folder = flags.binlog.data_dir});
  const auto memory_watch = WatchMemory(flags, app.get_option("--page-cache")->count() > 0);
  const absl::Status status = Run(std::move(flags));
  if (status.ok()) return 0;
  spdlog::error("the compute node cannot run{}", rpc::Fields("error", status));
  return rpc::kExitFailure;
}

}  // namespace
}  // namespace sextant::server

int main(int argc, char** argv) { sextant::rpc::EndProcess(sextant::server::Main(argc, argv)); }

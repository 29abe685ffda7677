// sextant-storage-node: hosts segments of volumes in a data directory and serves them over gRPC.
#include <prometheus/registry.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <climits>
#include <csignal>
#include <iostream>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "common/args/command.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/directory_origin.h"
#include "common/file/file.h"
#include "common/file/stamped_file.h"
#include "common/rpc/end_process.h"
#include "common/rpc/flag_checks.h"
#include "common/rpc/flags.h"
#include "common/rpc/log_queue.h"
#include "common/rpc/logging.h"
#include "common/rpc/metric_values.h"
#include "common/rpc/server.h"
#include "common/rpc/server_watchdog.h"
#include "common/volume/discard_order.h"
#include "storage-node/server/disk_probe.h"
#include "storage-node/server/gossip_peers.h"
#include "storage-node/server/gossip_runner.h"
#include "storage-node/server/node_metrics.h"
#include "storage-node/server/peer_lists.h"
#include "storage-node/server/storage_node.h"
#include "storage-node/server/storage_service.h"
#include "storage-node/store/free_space.h"
#include "storage-node/store/quota_env.h"
#include "storage-node/store/rocksdb_store.h"

namespace sextant::storage {
namespace {

struct Flags {
  rpc::CommonFlags common;
  RocksDbStoreOptions store;
  StorageNodeOptions node;
  PeerFlags peers;
  GossipRunnerOptions repair;
  int64_t scrub_interval_s = 3600;
  bool has_redo_channel = true;
};

void AddRepairFlags(args::Command* app, Flags* flags) {
  rpc::AddByteSize(app, "--repair-rate", &flags->repair.bytes_per_second,
                   "Rate at which missed log, uncompressed pages and repairs are fetched from "
                   "peers, per second.");
  rpc::AddByteSize(app, "--scrub-rate", &flags->node.upkeep.scrub_bytes_per_second,
                   "Maximum rate at which stored data is verified, per second.");
  rpc::AddNumber(app, "--scrub-interval-s", &flags->scrub_interval_s,
                 "Interval at which all stored data is verified.", rpc::kAboveZero);
}

void AddFlags(args::Command* app, Flags* flags) {
  rpc::AddCommonFlags(app, &flags->common);
  app->add_option("--node-name", flags->node.node, "Name of this node, for example az1-a.")
      ->required();
  app->add_option("--zone", flags->node.zone, "Availability zone of this node, for example az1.")
      ->required();
  app->add_option("--former-zone", flags->store.former_zones,
                  "Zones that the node had before it was drained. A data directory of one of them "
                  "gets the zone of --zone.")
      ->type_name("NAME[,...]")
      ->delimiter(',');
  app->add_option("--data-dir", flags->store.directory,
                  "Folder of log and pages. It is created if missing, and refused if it belongs to "
                  "another node.")
      ->required();
  app->add_option("--peer", flags->peers.peers,
                  "A storage node to fetch missing log records from, NAME=HOST:PORT, "
                  "once for each node. Its own name is ignored.");
  app->add_option(
      "--remote-peer", flags->peers.remote_peers,
      "A storage node of another region, REGION-NAME=HOST:PORT, once for each node. It is "
      "asked for what no node of this region has.");
  app->add_option("--fleet-file", flags->peers.fleet_file,
                  "File in which an agent lists the storage nodes, in place of --peer and "
                  "--remote-peer. It is reloaded when it changes.")
      ->type_name("FILE");
  app->add_option("--redo-channel", flags->has_redo_channel,
                  "Accept redo and page reads on dedicated connections, on the same port as gRPC. "
                  "Compute nodes use gRPC where this is off.")
      ->capture_default_str();
  rpc::AddByteSize(app, "--disk-reserve", &flags->store.disk_reserve_bytes,
                   "Disk space that writes must leave free.");
  rpc::AddByteSize(app, "--block-cache", &flags->store.block_cache_bytes,
                   "Memory for the cache of file blocks.", rpc::UpToMemory());
  rpc::AddByteSize(app, "--log-memtable", &flags->store.log_memtable_bytes,
                   "Size of a buffer for redo, of which there are up to three.", rpc::UpToMemory());
  rpc::AddByteSize(app, "--page-memtable", &flags->store.page_memtable_bytes,
                   "Size of a buffer for page versions, of which there are up to three.",
                   rpc::UpToMemory());
  rpc::AddByteSize(app, "--max-wal", &flags->store.max_wal_bytes,
                   "Maximum size of the write-ahead log, which determines the time to start.");
  rpc::AddByteSize(app, "--journal-size", &flags->store.max_journal_bytes,
                   "Maximum size of the journal, which holds the log until it is collected. With "
                   "0, every commit is written to RocksDB.",
                   {.most = 64ull << 30});
  rpc::AddByteSize(app, "--max-pending", &flags->node.max_pending_bytes,
                   "Limit on data that waits for the disk; beyond it, batches are refused.",
                   rpc::UpToMemory());
  app->add_option("--store-page-after-records", flags->node.store_page_after_records,
                  "Number of applied records from which a page version is stored after a read.")
      ->check(args::Range(0, 1'000'000'000));
}

void AddUpkeepFlags(args::Command* app, UpkeepOptions* upkeep) {
  upkeep->idle_after = absl::Seconds(3);
  // Storing a page costs about eight times as much as applying as many bytes of log.
  upkeep->collect.log_per_page_byte = 8;
  upkeep->collect.max_postponement = 8;
  app->add_option("--upkeep", upkeep->is_enabled,
                  "Build page versions in the background and delete the log that they replace.")
      ->capture_default_str();
  rpc::AddByteSize(app, "--upkeep-rate", &upkeep->bytes_per_second,
                   "Maximum rate of log collection, per second. With 0, it follows the load.");
  rpc::AddByteSize(app, "--collect-log", &upkeep->collect.min_bytes,
                   "Minimum disk space that deleting a segment's log must free.");
}

std::atomic<bool> is_told_to_stop{false};

// A node whose disk failed must not go on: what it would acknowledge next may not be there. Where a
// file is damaged the next start mends it (rocksdb_salvage.h), so the process begins anew at once.
[[noreturn]] void Die(const absl::Status& error, char** argv) {
  static std::mutex once;  // held for good: several threads may meet the same error
  once.lock();
  const bool is_damage = absl::IsDataLoss(error);
  const bool is_full = absl::IsAborted(error);
  const bool is_displaced = absl::IsFailedPrecondition(error);
  if ((is_damage || is_full) && is_told_to_stop) {
    rpc::FlushLog();
    _exit(0);  // whoever says so starts it again
  }
  if (is_damage) {
    spdlog::error("a table is damaged; restarting to rewrite it{}", rpc::Fields("error", error));
  } else if (is_full) {
    spdlog::warn("disk full; restarting to wait for free space{}", rpc::Fields("error", error));
  } else if (is_displaced) {
    spdlog::error("the storage node is exiting{}", rpc::Fields("error", error));
  } else {
    spdlog::error("a write or sync failed; the storage node is exiting{}",
                  rpc::Fields("error", error));
  }
  rpc::FlushLog();
  // While one thread begins the process anew Linux refuses to make others, and who wanted one
  // aborts. That must not end the process before it has begun.
  signal(SIGABRT, [](int) {
    while (true) pause();
  });
  if (is_damage || is_full) ::execv("/proc/self/exe", argv);
  _exit(is_displaced ? rpc::kExitUsage : rpc::kExitFailure);  // systemd restarts only the latter
}

// Where a disk has not even room for opening what is there, waits until it has.
absl::StatusOr<std::unique_ptr<SegmentStore>> OpenStore(const RocksDbStoreOptions& options) {
  constexpr absl::Duration kPause = absl::Seconds(2);
  bool is_told = false;
  while (true) {
    absl::StatusOr<std::unique_ptr<SegmentStore>> store = OpenRocksDbStore(options);
    if (!absl::IsAborted(store.status())) return store;
    if (!std::exchange(is_told, true)) {
      spdlog::warn("not enough disk space to open the store; waiting for free space{}",
                   rpc::Fields("data_dir", options.directory, "error", store.status()));
    }
    if (rpc::AwaitStopSignal(kPause))
      return absl::CancelledError("stopped while waiting for free space");
  }
}

// What earlier drops have left goes too, because its promises are of the discarded history.
absl::Status ObeyDiscardOrder(const std::string& directory, SegmentStore* store) {
  const std::string order = volume::DiscardOrderPath(directory);
  if (access(order.c_str(), F_OK) != 0) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<SegmentState> states, store->LoadStates());
  StoreWrite write;
  for (const SegmentState& state : states) {
    if (!IsNamedVolume(state.segment.volume)) write.dropped_segments.push_back(state.segment);
  }
  if (!write.dropped_segments.empty()) RETURN_IF_ERROR(store->Commit(write));
  spdlog::warn("the segments of main are discarded, so that the region can rejoin{}",
               rpc::Fields("segments", write.dropped_segments.size()));
  if (unlink(order.c_str()) != 0) return file::Error("delete", order, errno);
  return file::SyncDirectory(directory);
}

LineageFile OpenLineageFile(const std::string& directory, const std::string& listen) {
  const std::string path = directory + "/LINEAGE";
  std::array<char, HOST_NAME_MAX + 1> host{};
  gethostname(host.data(), HOST_NAME_MAX);
  LineageFile lineage{
      .write = [path](std::string_view bytes) { return file::WriteStamped(path, bytes); },
      .address = Text(listen, " on ", host.data())};
  const absl::StatusOr<file::Stamped> found = file::ReadStamped(path);
  if (absl::IsNotFound(found.status())) return lineage;
  lineage.content = found.ok() ? found->content : "";  // An unreadable file is a damaged one.
  lineage.is_copy = found.ok() && found->is_copy;
  return lineage;
}

absl::Status Serve(Flags flags, const PeerLists& peers, char** argv) {
  flags.store.node = flags.node.node;
  flags.store.zone = flags.node.zone;
  flags.node.scheduler = flags.store.scheduler;
  flags.node.copies_keep_history = true;
  flags.node.upkeep.restart_to_mend_after = absl::Seconds(4);
  flags.node.upkeep.scrub.interval = absl::Seconds(flags.scrub_interval_s);
  auto registry = std::make_shared<prometheus::Registry>();
  flags.node.observe_commit = CommitLatencyObserver(registry.get());

  flags.store.on_error = [argv](const absl::Status& error) { Die(error, argv); };
  flags.store.env = QuotaEnv();
  const auto space = flags.store.free_space = std::make_shared<FreeSpace>(flags.store);
  space->WatchQuota();
  ASSIGN_OR_RETURN(std::unique_ptr<SegmentStore> store, OpenStore(flags.store));
  space->HoldReserve();
  RETURN_IF_ERROR(ObeyDiscardOrder(flags.store.directory, store.get()));
  const DiskProbe disk_probe(flags.store.directory);
  flags.node.copy_id = file::CopyIdOfDirectory(flags.store.directory);
  flags.node.lineage = OpenLineageFile(flags.store.directory, flags.common.server.listen);
  ASSIGN_OR_RETURN(const std::unique_ptr<StorageNode> node,
                   StorageNode::Open(flags.node, std::move(store),
                                     [argv](const absl::Status& error) { Die(error, argv); }));
  flags.repair.remote_peers = GrpcPeers(peers.remote);
  const auto gossip =
      std::make_unique<GossipRunner>(node.get(), GrpcPeers(peers.local), flags.repair);
  const std::unique_ptr<fleet::FileWatch> watch = WatchPeerLists(flags.peers, peers, gossip.get());
  const std::unique_ptr<StorageService> service =
      StorageService::Make(node.get(), {.takes_redo_channel = flags.has_redo_channel});
  if (flags.has_redo_channel) {
    flags.common.server.take_frames = [&service](int fd) { service->TakeRedo(fd); };
  }
  ASSIGN_OR_RETURN(
      const std::unique_ptr<rpc::Server> server,
      rpc::Server::Start(
          flags.common.server, {service->service()}, registry,
          {rpc::LiveMetrics([&] { return NodeMetrics(node.get()); }),
           rpc::LiveMetrics([&] { return DiskMetrics(flags.store.directory, space->Bytes()); }),
           rpc::LiveMetrics([&] { return JournalMetrics(flags.store.journal_counters.get()); }),
           rpc::LiveMetrics([&] { return GossipMetrics(gossip.get()); }),
           rpc::LiveGauge("sextant_storage_page_channels", "Page channels that are open",
                          [&] { return service->open_page_channels(); }),
           rpc::LiveGauge("sextant_storage_redo_channels", "Redo channels that are open",
                          [&] { return service->open_redo_channels(); })}));
  server->SetReady(true);
  spdlog::info("storage node serves{}",
               rpc::Fields("zone", flags.node.zone, "listen", server->address(), "metrics",
                           server->metrics_address(), "data_dir", flags.store.directory));
  const int signal =
      rpc::WaitForStopSignal({flags.store.directory, rpc::ReadyFolder(flags.common.server)});
  is_told_to_stop = true;
  spdlog::info("storage node is stopping{}", rpc::Fields("signal", signal));
  service->EndStreams();
  server->Stop();
  return absl::OkStatus();
}

int Main(int argc, char** argv) {
  args::Command app("Stores segments of Sextant volumes: their redo log and their pages.",
                    "sextant-storage-node");
  Flags flags;
  AddFlags(&app, &flags);
  AddUpkeepFlags(&app, &flags.node.upkeep);
  AddRepairFlags(&app, &flags);
  if (const auto exit_code = rpc::ParseFlags(&app, argc, argv)) return *exit_code;
  flags.common.log.process = "storage-node";
  flags.common.log.node = flags.node.node;
  absl::Status usage = rpc::SetUpLogging(flags.common.log);
  rpc::PrepareServerProcess();
  flags.peers.config_file = app.ConfigFile();
  const absl::StatusOr<PeerLists> peers = ReadPeerLists(flags.peers);
  usage.Update(peers.status());
  usage.Update(rpc::CheckListenIsClosed(flags.common));
  if (!usage.ok()) {
    std::cerr << "sextant-storage-node: " << usage.message() << "\n";
    return rpc::kExitUsage;
  }
  const rpc::ServerWatchdog watchdog({.folder = flags.store.directory});
  const absl::Status status = Serve(std::move(flags), *peers, argv);
  if (status.ok()) return 0;
  spdlog::error("the storage node cannot run{}", rpc::Fields("error", status));
  return rpc::kExitFailure;
}

}  // namespace
}  // namespace sextant::storage

int main(int argc, char** argv) { sextant::rpc::EndProcess(sextant::storage::Main(argc, argv)); }

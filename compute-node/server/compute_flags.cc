// See compute_flags.h.
#include "compute-node/server/compute_flags.h"

#include <algorithm>
#include <utility>

#include "common/args/command.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/scratch.h"
#include "common/protocol/node_state.h"
#include "common/rpc/flag_checks.h"
#include "common/rpc/revoked_callers.h"
#include "common/run/clock.h"
#include "sql/session/memory_budget.h"

namespace sextant::server {
namespace {

void AddWriterFlags(args::Command* app, ComputeFlags* flags) {
  compute::WriterOptions& writer = flags->volume.writer;
  app->add_option("--lal", flags->volume.recovery.lal,
                  "Limit on how far above VDL LSNs are allocated (back-pressure).")
      ->check(rpc::kAboveZero);
  rpc::AddByteSize(app, "--max-unacked-redo", &writer.max_unacked_bytes,
                   "Limit on redo that awaits its write quorum; beyond it, appends are refused.",
                   rpc::UpToMemory());
  rpc::AddByteSize(app, "--max-retained-redo", &writer.max_retained_bytes,
                   "Redo kept in memory for members that are behind.", rpc::UpToMemory());
  app->add_option(
         "--max-batches-in-flight", writer.max_batches_in_flight,
         "Limit on the batches of a group that await their quorum; if unset, it is 2 or 32.")
      ->check(args::Range(1, 1'000'000));
  rpc::AddByteSize(
      app, "--min-overlap", &writer.min_overlap_bytes,
      "Lets only batches of this size or more overlap; leave it unset with distant zones.",
      rpc::UpToMemory());
  rpc::AddByteSize(app, "--max-batch", &writer.max_batch_bytes,
                   "Maximum size of a batch; about twice as much of a group is in flight.",
                   rpc::UpToMemory());
  rpc::AddByteSize(app, "--max-mtr", &writer.max_mtr_bytes,
                   "Maximum redo of one mini-transaction. A larger commit is staged, or refused if "
                   "it spans shards.",
                   rpc::UpToMemory());
  rpc::AddByteSize(app, "--max-volume-bytes", &writer.growth.max_volume_bytes,
                   "Maximum size of the volume.");
  app->add_option("--heartbeat-interval-ms", flags->heartbeat_interval_ms,
                  "Interval of heartbeats to idle segments.")
      ->check(rpc::kAboveZero);
  app->add_option("--read-guard", flags->read_guard,
                  "How a writer confirms that it is still the writer before it answers a read: by "
                  "a lease, or by asking a read quorum each time, which does not depend on clocks.")
      ->check(args::IsMember({"lease", "quorum"}))
      ->capture_default_str();
  app->add_option("--max-member-absence-s", flags->max_member_absence_s,
                  "How long segments keep their log for an absent member; one that returns "
                  "later may be rebuilt from pages.")
      ->check(rpc::kAboveZero);
  rpc::AddNumber(app, "--replace-after-s", &flags->replace_after_s,
                 "Time after which a spare (--spare-node) replaces an unreachable storage node, "
                 "and after which a node that came back empty gets new segments. 0: only on "
                 "`sextant segment replace`. With --fleet-file, the controller chooses the spares.",
                 rpc::kNotNegative);
  rpc::AddNumber(app, "--reader-hold-s", &flags->reader_hold_s,
                 "How long to keep the read point of a reader that is silent, or has not "
                 "reconnected since the volume was opened.",
                 rpc::kNotNegative);
  rpc::AddNumber(app, "--retain-s", &flags->retain_s,
                 "How far back the volume can be read (time travel).", rpc::kNotNegative);
  rpc::AddNumber(
      app, "--max-snapshot-age-s", &flags->max_snapshot_age_s,
      "How long a snapshot lasts without progress, on readers too; its reads then end with "
      "\"snapshot too old\", because it keeps the log from being collected. 0: no limit.",
      rpc::kNotNegative);
  rpc::AddByteSize(app, "--redo-ring", &flags->volume.redo_ring_bytes,
                   "Recent redo kept in memory for readers; one further behind skips ahead.",
                   rpc::UpToMemory());
  rpc::AddByteSize(app, "--max-peer-queue", &flags->max_peer_queue_bytes,
                   "Limit on data queued for a storage node; beyond it, the stream is reset.",
                   rpc::UpToMemory());
}

void AddBinlogFlags(args::Command* app, BinlogFlags* flags) {
  app->add_option("--data-dir", flags->data_dir,
                  "Folder of the data and the binlog (binlog mode).");
  app->add_option("--semi-sync-acks", flags->given_acks,
                  "Number of replicas that must have synced a commit before it is answered; 0: "
                  "asynchronous [1 if --compute-node names another node].")
      ->check(args::Range(0, 100));
  rpc::AddNumber(app, "--semi-sync-fall-back-ms", &flags->fall_back_ms,
                 "Time without acknowledgements after which replication becomes asynchronous; 0: "
                 "never. Commits "
                 "answered after that may be lost at a failover.",
                 rpc::kNotNegative);
  rpc::AddByteSize(app, "--binlog-file-size", &flags->file_bytes, "Maximum size of a binlog file.");
}

void AddFailoverFlags(args::Command* app, FailoverFlags* flags) {
  app->add_option("--failover-after-ms", flags->after_ms,
                  "As a reader, takes the writer's place when the storage nodes have not heard "
                  "from a writer for this long [2000].")
      ->check(args::Range(1000, 3'600'000));
  app->add_option(
         "--failover-priority", flags->priority,
         "Lets readers with a lower number go first, 0 to 15; among equals the one that is "
         "furthest in the log [1].")
      ->check(args::Range(0, 15));
  app->add_flag("--no-failover", flags->is_off,
                "Never takes the writer's place unless told to (`sextant promote`).");
  app->add_flag("--read-only", flags->is_read_only,
                "Is a reader that never becomes the writer, for logins with the target read-only.");
}

// The traditional path has no storage nodes.
absl::Status CheckBinlogFlags(const ComputeFlags& flags) {
  for (const ComputeNodeAddress& node : flags.first_nodes.compute_nodes) {
    if (!flags.first_nodes.SharesAddress(node)) continue;
    return absl::InvalidArgumentError(
        Text("--compute-node gives the address ", node.address,
             " to several nodes: in binlog mode each node needs an address of its own"));
  }
  if (flags.failover.after_ms || flags.failover.priority) {
    return absl::InvalidArgumentError(
        Text("--role ", flags.role, " takes no ",
             flags.failover.after_ms ? "--failover-after-ms" : "--failover-priority",
             ": without storage nodes, a failed source cannot be distinguished from one that is "
             "cut off and still acknowledges commits. Omit the flag, and choose the new source "
             "with `sextant promote`"));
  }
  if (flags.binlog.data_dir.empty()) {
    return absl::InvalidArgumentError(
        Text("--role ", flags.role, " keeps its data in a folder: give --data-dir"));
  }
  if (flags.lists.storage_nodes.empty() && flags.lists.spare_nodes.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text("--role ", flags.role, " uses no storage nodes: leave --storage-node out"));
}

void AddDatabaseFlags(args::Command* app, ComputeFlags* flags) {
  app->add_option("--database", flags->database,
                  "Name of the database that this node serves. Any but main needs --volume or "
                  "--fleet-file.")
      ->type_name("NAME")
      ->capture_default_str();
  app->add_option("--volume", flags->volume_text,
                  "Id of the volume of that database, the same for all of its compute nodes. For "
                  "main it is optional, and makes the node wait for this volume and open no other.")
      ->type_name("ID");
  app->add_option("--fleet-file", flags->fleet_file,
                  "File in which an agent lists the nodes, regions and volumes, in place of the "
                  "flags that name them. It is reloaded when it changes.")
      ->type_name("FILE");
  app->add_option("--placement-file", flags->placement_file,
                  "File in which an agent reports the use of all storage nodes and the moves, for "
                  "the console.")
      ->type_name("FILE");
  app->add_option("--databases", flags->databases_file,
                  "JSON file with the compute nodes of all shards, or of a branch's parent. It is "
                  "reloaded when it changes.")
      ->type_name("FILE");
  app->add_option("--branch-of", flags->branch_text,
                  "Name, volume and commit of the database from which this one is a branch. "
                  "`sextant branch create` sets it.")
      ->type_name("NAME:ID:LSN");
}

absl::Status CheckPageFile(compute::PageFileOptions* options) {
  if (options->bytes == 0) return absl::OkStatus();
  if (options->folder.empty()) options->folder = file::ScratchFolder();
  const absl::Status opened = file::OpenScratch(options->folder).status();
  if (opened.ok()) return opened;
  return absl::InvalidArgumentError(
      Text("--page-file needs a writable folder: ", View(opened.message()),
           "; name one with --page-file-dir"));
}

absl::Status PinMainVolume(ComputeFlags* flags) {
  if (flags->volume_text.empty()) return absl::OkStatus();
  if (IsBinlogRole(ParseRole(flags->role))) {
    return absl::InvalidArgumentError("--volume does not work in binlog mode, which has no volume");
  }
  flags->volume.id = ParseVolumeId(flags->volume_text).value_or(VolumeId());
  flags->volume.is_pinned = true;
  if (IsNamedVolume(flags->volume.id)) {
    return absl::InvalidArgumentError(
        Text("--volume ", flags->volume_text, " needs a --database other than main"));
  }
  if (flags->volume.id != VolumeId()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text("--volume ", flags->volume_text,
           " is not a volume id: give the 16 hexadecimal digits from `sextant cluster status`"));
}

absl::Status CheckDatabaseFlags(ComputeFlags* flags) {
  RETURN_IF_ERROR(CheckDatabaseName(flags->database));
  if (flags->database == kMainDatabase) return PinMainVolume(flags);
  if (IsBinlogRole(ParseRole(flags->role))) {
    return absl::InvalidArgumentError(
        "--database does not work in binlog mode, which has only main");
  }
  if (!flags->region.empty() || !flags->lists.other_regions.empty()) {
    return absl::InvalidArgumentError(
        "--database does not work with regions, which have only main");
  }
  flags->volume.id = ParseVolumeId(flags->volume_text).value_or(VolumeId());
  if (IsNamedVolume(flags->volume.id)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text("--database ", flags->database, " needs the id of its volume. For a new database, give ",
           "all of its compute nodes --volume ",
           FormatVolumeId(NamedVolume(static_cast<uint32_t>(run::Random64())))));
}

absl::Status UseStaticLists(ComputeFlags* flags) {
  RETURN_IF_ERROR(CheckDatabaseFlags(flags));
  if (IsBinlogRole(ParseRole(flags->role))) {
    flags->first_nodes.region = flags->region;
    ASSIGN_OR_RETURN(flags->first_nodes.compute_nodes,
                     ParseComputeNodes(flags->lists.compute_nodes));
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(flags->first_nodes, NodesOfLists(flags->lists, flags->region));
  return absl::OkStatus();
}

absl::Status RefuseStaticFlags(const ComputeFlags& flags) {
  const std::pair<const char*, bool> given[] = {
      {"--storage-node", !flags.lists.storage_nodes.empty()},
      {"--spare-node", !flags.lists.spare_nodes.empty()},
      {"--compute-node", !flags.lists.compute_nodes.empty()},
      {"--other-region", !flags.lists.other_regions.empty()},
      {"--region", !flags.region.empty()},
      {"--volume", !flags.volume_text.empty()},
      {"--create-volume", flags.create_volume}};
  for (const auto& [flag, is_given] : given) {
    if (!is_given) continue;
    return absl::InvalidArgumentError(
        Text("--fleet-file names the nodes, the regions and the volume: leave ", flag, " out"));
  }
  if (!IsBinlogRole(ParseRole(flags.role))) return absl::OkStatus();
  return absl::InvalidArgumentError("--fleet-file does not work in binlog mode");
}

absl::Status UseFleetFile(ComputeFlags* flags) {
  RETURN_IF_ERROR(RefuseStaticFlags(*flags));
  if (flags->database != kCatalogDatabase) RETURN_IF_ERROR(CheckDatabaseName(flags->database));
  ASSIGN_OR_RETURN(const fleet::FleetFile file, fleet::ReadFleetFile(flags->fleet_file));
  rpc::UseRevocations(file.revoked);
  const fleet::DatabaseLocation* const entry = file.FindDatabase(flags->database);
  if (entry == nullptr) {
    return absl::InvalidArgumentError(Text("the fleet file ", flags->fleet_file,
                                           " does not list the database ", flags->database));
  }
  if (IsNamedVolume(entry->volume) == (flags->database == kMainDatabase)) {
    return absl::InvalidArgumentError(Text("the fleet file gives ", flags->database, " the volume ",
                                           FormatVolumeId(entry->volume),
                                           ", but the ids of all databases except main begin with ",
                                           FormatVolumeId(NamedVolume(0)).substr(0, 8)));
  }
  flags->fleet_entry = *entry;
  flags->volume.picks_spares = false;
  flags->volume.id = entry->volume;
  flags->volume.is_pinned = true;
  ASSIGN_OR_RETURN(flags->first_nodes, NodesOfFleet(file, *entry));
  return absl::OkStatus();
}

}  // namespace

void AddComputeFlags(args::Command* app, ComputeFlags* flags) {
  flags->common.server.lets_users_in = true;
  rpc::AddCommonFlags(app, &flags->common);
  app->add_option("--node-name", flags->node, "Name of this node.")->capture_default_str();
  app->add_option("--http-listen", flags->http_listen,
                  "Serves SQL by HTTP too, for libSQL's clients, at HOST:PORT.");
  frontend::AddHttpFlags(app, &flags->http);
  app->add_option(
      "--mysql-listen", flags->mysql_listen,
      "Serves SQL by MySQL's wire protocol too, at HOST:PORT; without the flag there is "
      "none.");
  app->add_option("--binlog-misfits", flags->binlog_misfits,
                  "What happens to a value that a MySQL replica cannot hold: it stops the stream, "
                  "or is sent as NULL, and a row with such a key is left out. All nodes need the "
                  "same choice.")
      ->check(args::IsMember({"stop", "null"}))
      ->capture_default_str();
  rpc::AddNumber(app, "--binlog-file-numbers", &flags->binlog_file_numbers,
                 "Bits of the signed number that ends the name of a file for MySQL replicas. With "
                 "32, the rest of the name changes every 2^31 LSNs.",
                 args::IsMemberOfNumbers({32, 64}));
  frontend::AddListenerTlsFlags(app, &flags->listener_tls);
  AddDatabaseFlags(app, flags);
  app->add_option("--sql-channel", flags->has_sql_channel,
                  "Accept SQL and appends on dedicated connections, on the same port as gRPC. "
                  "Clients use gRPC where this is off.")
      ->capture_default_str();
  app->add_flag("--require-login", flags->needs_login,
                "Requires a login, even while there are no users. Implied by --tls-cert.");
  app->add_option("--role", flags->role,
                  "Role of this node: writer or reader; in binlog mode, "
                  "binlog-source or binlog-replica.")
      ->capture_default_str()
      ->check(args::IsMember({"writer", "reader", "binlog-source", "binlog-replica"}));
  app->add_option("--region", flags->region,
                  "Name of this node's region, where there are several.");
  app->add_option("--other-region", flags->lists.other_regions,
                  "A compute node of another region, REGION=HOST:PORT; any number. One region "
                  "writes; the others keep its log on storage nodes of their own, and read that.");
  app->add_flag("--take-over", flags->takes_over,
                "Start as the writer even if another compute node is the writer. Without this flag "
                "this node becomes a reader then.");
  app->add_option("--storage-node", flags->lists.storage_nodes,
                  "A storage node, NAME@ZONE=HOST:PORT. Give six, two in each of three "
                  "zones. Not used in binlog mode.");
  app->add_option("--spare-node", flags->lists.spare_nodes,
                  "A spare storage node, which may replace one of the six, "
                  "NAME@ZONE=HOST:PORT; any number.");
  app->add_option("--compute-node", flags->lists.compute_nodes,
                  "A compute node of the cluster, NAME=HOST:PORT; any number, and this one may be "
                  "among them. Clients learn of them, and readers look for the writer there.");
  app->add_flag(
      "--create-volume", flags->create_volume,
      "Create a volume if the storage nodes have none. Without this flag that is an error.");
  app->add_option("--page-size", flags->page_bytes, "Page size of a new volume, in bytes.")
      ->capture_default_str();
  rpc::AddByteSize(app, "--segment-size", &flags->segment_bytes, "Segment size of a new volume.");
  app->add_option("--protection-groups", flags->protection_groups,
                  "Number of protection groups of a new volume.")
      ->capture_default_str();
  rpc::AddByteSize(app, "--page-cache", &flags->volume.page_cache_bytes,
                   "Memory for the page cache. The default is less on a small or crowded machine.",
                   rpc::UpToMemory());
  rpc::AddByteSize(app, "--page-file", &flags->volume.page_file.bytes,
                   "Local disk space for pages that the page cache evicts. 0: none.");
  app->add_option("--page-file-dir", flags->volume.page_file.folder,
                  "Folder of the page file. By default TMPDIR, or /var/tmp.")
      ->type_name("DIR");
  rpc::AddNumber(app, "--commit-timeout-ms", &flags->commit_timeout_ms,
                 "Time limit of a commit if the client gives none.", rpc::kAboveZero);
  rpc::AddNumber(app, "--drain-timeout-ms", &flags->drain_timeout_ms,
                 "How long a stopping node waits for running commits.", rpc::kNotNegative);
  app->add_option("--sql-threads", flags->sql_threads,
                  "Number of threads for SQL; long statements get threads of their own. 0: four "
                  "per core, at least eight.")
      ->check(args::Range(0, 1024));
  app->add_option("--sql-max-sessions", flags->sql_max_sessions, "Maximum number of SQL sessions.")
      ->check(args::Range(1, 100'000));
  app->add_option("--sql-max-execution-ms", flags->sql_max_execution_ms,
                  "Stops a statement that runs for longer, unless its session sets another "
                  "max_execution_time. 0: no limit.")
      ->check(rpc::kNotNegative);
  rpc::AddNumber(
      app, "--max-idle-write-ms", &flags->max_idle_write_ms,
      "Idle time after which a write transaction is rolled back, because it keeps others from "
      "writing. A client that takes no rows counts as idle.",
      rpc::kAboveZero);
  rpc::AddNumber(app, "--max-idle-read-ms", &flags->max_idle_read_ms,
                 "Idle time after which a read-only transaction is rolled back, because it keeps "
                 "old page versions.",
                 rpc::kAboveZero);
  rpc::AddByteSize(
      app, "--sql-memory", &flags->sql_memory_bytes,
      "Memory for the SQL of all sessions and for their requests, in addition to the page cache. "
      "By default 4GiB, or the node's share of the machine if that is less.",
      rpc::UpToMemory(sql::kMinHeapBytes));
  rpc::AddByteSize(
      app, "--sql-temp-space", &flags->sql_temp_bytes,
      "Disk space for sorts, temporary tables and large transactions of all sessions.");
  rpc::AddByteSize(app, "--sql-spill-bytes", &flags->sql_spill_bytes,
                   "Size of changed pages beyond which a transaction spills to temporary files. It "
                   "also spills beyond its share of the free --sql-memory, and by default only "
                   "then. Binlog mode ignores it.",
                   rpc::UpToMemory());
  rpc::AddByteSize(app, "--sql-small-table", &flags->sql_small_table_bytes,
                   "Size of a table up to which a change is accepted with any ALGORITHM and LOCK, "
                   "although writers wait for it.");
  app->add_flag(
      "--no-scout", flags->no_scout,
      "Runs no statement ahead to find the pages that it will miss. Scans are still read ahead.");
  AddWriterFlags(app, flags);
  AddFailoverFlags(app, &flags->failover);
  AddBinlogFlags(app, &flags->binlog);
}

absl::Status CheckComputeFlags(ComputeFlags* flags) {
  const bool is_binlog = IsBinlogRole(ParseRole(flags->role));
  if (!is_binlog) RETURN_IF_ERROR(CheckPageFile(&flags->volume.page_file));
  RETURN_IF_ERROR(flags->has_fleet() ? UseFleetFile(flags) : UseStaticLists(flags));
  if (!flags->branch_text.empty()) {
    flags->branch = volume::ParseBranchOrigin(flags->branch_text);
    if (!flags->branch || flags->databases_file.empty() || flags->database == kMainDatabase) {
      return absl::InvalidArgumentError(
          "--branch-of takes NAME:ID:LSN, and needs --databases and a --database other than main");
    }
  }
  if (flags->failover.is_read_only && ParseRole(flags->role) != RoleKind::kReader) {
    return absl::InvalidArgumentError("--read-only is for a reader: add --role reader");
  }
  flags->failover.is_off |= flags->failover.is_read_only;
  if (is_binlog) {
    const bool has_replica =
        std::ranges::any_of(flags->first_nodes.compute_nodes,
                            [&](const auto& each) { return each.node != flags->node; });
    flags->binlog.semi_sync_acks = flags->binlog.given_acks.value_or(has_replica ? 1 : 0);
    return CheckBinlogFlags(*flags);
  }
  RETURN_IF_ERROR(
      volume::ValidateGeometry(flags->page_bytes, flags->segment_bytes, flags->protection_groups));
  if (flags->create_volume) {
    flags->volume.create =
        volume::Geometry{.page_bytes = flags->page_bytes,
                         .pages_per_pg = flags->segment_bytes / flags->page_bytes,
                         .pg_count = flags->protection_groups};
  }
  flags->volume.writer.heartbeat_interval = absl::Milliseconds(flags->heartbeat_interval_ms);
  flags->volume.writer.uses_leases = flags->read_guard == "lease";
  flags->volume.replace_after = absl::Seconds(flags->replace_after_s);
  flags->volume.replace_lost_after = flags->volume.replace_after;
  flags->volume.writer.max_member_absence = absl::Seconds(flags->max_member_absence_s);
  flags->volume.followers.hold = absl::Seconds(flags->reader_hold_s);
  flags->volume.retain = absl::Seconds(flags->retain_s);
  flags->volume.max_snapshot_age = absl::Seconds(flags->max_snapshot_age_s);
  return absl::OkStatus();
}

}  // namespace sextant::server

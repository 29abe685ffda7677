// The command line of sextant-compute-node. Internal to server/.
#pragma once

#include <algorithm>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "common/base/database.h"
#include "common/rpc/flags.h"
#include "common/volume/branch_origin.h"
#include "common/volume/geometry.h"
#include "compute-node/server/cluster_nodes.h"
#include "compute-node/volume/writer_volume.h"
#include "frontend/http/http_flags.h"
#include "frontend/listeners_tls.h"

namespace sextant::server {

// Of the traditional path.
struct BinlogFlags {
  std::string data_dir;
  std::optional<size_t> given_acks;
  size_t semi_sync_acks = 0;  // `given_acks` or the default, after CheckComputeFlags
  int fall_back_ms = 0;       // 0: never
  uint64_t file_bytes = 64ull << 20;
};

// When a reader takes the writer's place by itself; not in the traditional path.
struct FailoverFlags {
  std::optional<int> after_ms, priority;
  bool is_off = false;
  bool is_read_only = false;  // not even when it is told to
};

struct ComputeFlags {
  rpc::CommonFlags common;
  frontend::HttpFlags http;
  std::string http_listen;   // HOST:PORT; empty: no door for HTTP
  std::string mysql_listen;  // likewise, for MySQL's protocol
  std::string binlog_misfits = "stop";
  int binlog_file_numbers = 64;
  frontend::ListenerTls listener_tls;
  bool has_sql_channel = true;
  bool needs_login = false;
  std::string node = "writer";
  std::string role = "writer";
  bool takes_over = false;
  StaticLists lists;
  std::string fleet_file;   // in place of the lists; empty: none
  std::string config_file;  // from which the lists are reloaded; empty: none
  std::string region;       // of this node; may be empty where there is one
  std::string database = kMainDatabase;
  std::string databases_file;  // where the shards are; empty: there is only one
  std::string placement_file;  // for the console; empty: it shows no fleet
  std::string branch_text;
  std::optional<volume::BranchOrigin> branch;
  std::string volume_text;  // of a named database, or to pin that of main
  bool create_volume = false;
  uint32_t page_bytes = 4096;
  uint64_t segment_bytes = volume::kDefaultSegmentBytes;
  uint32_t protection_groups = 1;
  int commit_timeout_ms = 10'000;
  int drain_timeout_ms = 5'000;
  int heartbeat_interval_ms = 200;
  std::string read_guard = "lease";
  int max_member_absence_s = 600;
  int replace_after_s = 600;
  int reader_hold_s = 30;
  int retain_s = 60;
  int max_snapshot_age_s = 3600;
  uint64_t max_peer_queue_bytes = 64ull << 20;
  int sql_threads = 0;
  size_t sql_max_sessions = 1024;
  uint32_t sql_max_execution_ms = 0;
  int max_idle_write_ms = 30'000;
  int max_idle_read_ms = 300'000;
  std::optional<uint64_t> sql_memory_bytes;
  uint64_t sql_temp_bytes = 16ull << 30;
  std::optional<uint64_t> sql_spill_bytes;
  uint64_t sql_small_table_bytes = 16 << 20;
  bool no_scout = false;
  compute::WriterVolumeOptions volume;
  BinlogFlags binlog;
  FailoverFlags failover;

  // By CheckComputeFlags:
  ClusterNodes first_nodes;             // the NodeDirectory has the present ones
  fleet::DatabaseLocation fleet_entry;  // of the database, at the start

  bool has_fleet() const { return !fleet_file.empty(); }
};

void AddComputeFlags(args::Command* app, ComputeFlags* flags);

// Fills in what follows from the flags. INVALID_ARGUMENT: what is wrong, and what would be right.
absl::Status CheckComputeFlags(ComputeFlags* flags);

}  // namespace sextant::server

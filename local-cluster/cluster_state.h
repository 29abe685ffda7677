// ClusterState: what DIR/cluster.json says of a local cluster; its nodes, ports, processes,
// settings.
//
// Written atomically (temporary file, sync, rename) by whoever holds the folder's lock. Layout of
// DIR:
//   cluster.json     this state          <node>/           the node's data (the writer keeps none)
//   cluster.lock     flock of commands   logs/<node>.log   its output
//   run/<node>.json  its ready file (common/rpc/server.h)
//   databases/NAME/  a folder like this one for each named database (databases.h)
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/database.h"
#include "common/process/process.h"
#include "common/volume/branch_origin.h"
#include "local-cluster/home.h"

namespace sextant::cli {

inline constexpr char kWriterName[] = "writer";
inline constexpr char kReadOnlyPrefix[] = "read-only-";
inline constexpr char kEdgeName[] = "edge";
inline constexpr char kSourceName[] = "source";  // of the traditional path

struct NodeState {
  std::string name;        // "az1-a", "writer", "reader-1"
  std::string zone;        // "az1"; empty for compute nodes and the edge
  std::string listen;      // gRPC, "127.83.12.7:20001"
  std::string metrics;     // HTTP
  std::string http;        // of a compute node: SQL by libSQL's protocol; empty: an old folder's
  std::string mysql;       // likewise, by MySQL's
  ProcessId process;       // last one started
  bool is_spare = false;   // a storage node that the volume is not founded on
  bool is_reader = false;  // made to read, or a replica; who writes now is for the nodes to say
  bool is_read_only() const { return name.starts_with(kReadOnlyPrefix); }
  bool is_edge() const { return name == kEdgeName; }
  bool is_compute() const { return zone.empty() && !is_edge(); }
  bool is_writer() const { return is_compute() && !is_reader; }  // made to write
};

// Fixed when the cluster is made.
struct ClusterSettings {
  uint64_t segment_bytes = 10ull << 30;
  uint32_t page_bytes = 4096;
  uint32_t protection_groups = 1;
  uint32_t spares = 0;             // storage nodes beyond the six, one a zone
  uint32_t readers = 0;            // compute nodes beyond the writer
  uint32_t read_only_readers = 0;  // beyond those
  // "log", or "binlog": the traditional path, with a source and replicas and nothing else.
  std::string mode = "log";
  uint32_t replicas = 2;
  uint32_t semi_sync_acks = 0;  // 0: asynchronous
  bool is_binlog() const { return mode == "binlog"; }
  bool operator==(const ClusterSettings&) const = default;
};

// Of the folder of a named database. It has compute nodes of its own, and shares the storage nodes,
// the programs and the security of its cluster.
struct NamedDatabase {
  std::string name;
  VolumeId volume;
  std::vector<std::string> founders;  // the six storage nodes that the volume was made on
  bool is_dropping = false;
  bool is_cluster_copy = false;  // the storage nodes' addresses are still those of the original
  std::optional<volume::Branch> branch;
};

struct ClusterState {
  ClusterSettings settings;
  // Set once the writer has been open for the first time: the volume exists.
  bool is_volume_created = false;
  std::vector<NodeState> nodes;  // storage nodes in zone order, the writer, the readers
  std::optional<NodeState> edge;
  Home home;  // where and when it was written; empty: by an old release
  // It was written elsewhere: the addresses are those of the folder that this one is a copy of.
  bool is_copy = false;
  bool is_secure = false;  // its nodes speak TLS (security.h)
  std::string region;      // which of several it is (regions.h); empty: it is the only one
  // Folders of the servers' programs, now and before the last upgrade. Empty: those beside the
  // `sextant` that starts them.
  std::string programs, programs_before;
  // Of the programs that were started last (programs.h).
  std::vector<std::string> features;
  std::optional<NamedDatabase> database;  // unset: main

  const NodeState& writer() const;
  bool Owns(const NodeState& node) const { return !database.has_value() || node.is_compute(); }
  // As storage nodes are asked for it (common/base/database.h).
  VolumeId volume() const { return database.has_value() ? database->volume : VolumeId(); }
  // The nodes that it owns, and then the edge.
  std::vector<const NodeState*> servers() const;
  std::vector<NodeState*> servers();
  bool is_stopped() const;  // no node runs, not even a shared one, nor the edge
  std::vector<std::string> StorageAddresses() const;
  std::vector<std::string> ComputeAddresses() const;
};

// The six storage nodes in three zones, the spares, the writer and the readers; or the source and
// its replicas. None has an address yet (addresses.h), none was started.
ClusterState NewClusterState(const ClusterSettings& settings);

// Gives the state of a named database what it shares with `cluster`.
void ShareFrom(const ClusterState& cluster, ClusterState* database);

std::string StateToJson(const ClusterState& state);
// INVALID_ARGUMENT: not a cluster state, or one of a newer format.
absl::StatusOr<ClusterState> StateFromJson(const std::string& json);

std::string StatePath(const std::string& dir);
std::string DatabasePath(const std::string& dir, const std::string& name);
// The folder of the cluster whose storage nodes the one in `dir` uses; for main that is `dir`.
std::string ClusterFolder(const std::string& dir, const ClusterState& state);
std::string LogPath(const std::string& dir, const std::string& node);
std::string DataPath(const std::string& dir, const std::string& node);
std::string ReadyPath(const std::string& dir, const std::string& node);

// `error`, as what one cannot do ("read") with the folder; says what to do where it is another's.
absl::Status CannotUse(std::string_view what, const std::string& dir, std::error_code error);

// Names no process but those that run for this very folder, whatever was copied or moved where.
// NOT_FOUND, with what to do, where DIR holds no cluster.
absl::StatusOr<ClusterState> LoadState(const std::string& dir);
// Notes in it that its processes and addresses are those of `dir`.
absl::Status SaveState(const std::string& dir, ClusterState* state);

// The nodes that `targets` name: a node, the edge, a zone ("az1") or "all". In the state's order,
// each once.
// INVALID_ARGUMENT names what is unknown and what there is.
absl::StatusOr<std::vector<std::string>> ResolveTargets(const ClusterState& state,
                                                        const std::vector<std::string>& targets);

}  // namespace sextant::cli

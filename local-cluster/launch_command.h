// How each node of a local cluster is started: which binary, which flags.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/process/process.h"
#include "local-cluster/cluster_state.h"

namespace sextant::cli {

struct Binaries {
  std::string storage_node;
  std::string compute_node;
  std::string folder;
  // It need not be installed.
  std::string edge_node() const { return folder + "/sextant-edge-node"; }
  std::string ProgramOf(const NodeState& node) const {
    return node.is_edge() ? edge_node() : node.is_compute() ? compute_node : storage_node;
  }
};
// The server binaries in `folder`; if it is empty, in $SEXTANT_BIN_DIR or beside this one.
// NOT_FOUND names the folder looked at.
absl::StatusOr<Binaries> FindBinaries(std::string folder = "");

// The variables of the `sextant` command, which its servers do not get.
const std::vector<std::string>& CommandVariables();

// What is different for one process, or one run.
struct LaunchChanges {
  // Where `from` reaches `to`, if not at the address that `to` listens at (local-cluster).
  std::function<std::string(const NodeState& from, const NodeState& to)> route;
  std::vector<std::string> flags;        // added at the end
  std::vector<std::string> environment;  // NAME=VALUE, of variables that this process lacks
};

// Where users want libSQL's and MySQL's clients served, in place of a node's own addresses. In a
// cluster with an edge they are the edge's (local_edge.h).
inline constexpr char kHttpVariable[] = "SEXTANT_HTTP_LISTEN";
inline constexpr char kMysqlVariable[] = "SEXTANT_MYSQL_LISTEN";
inline constexpr char kLoginVariable[] = "SEXTANT_LOGIN";

// How to launch `node` of the cluster in `dir`, which is absolute; `log_level` may be empty (the
// server's default). It runs in `dir` and names its data from there: if the folder is renamed, the
// node's files are still found, and no other folder that has the old name is written to.
LaunchOptions NodeLaunch(const Binaries& binaries, const std::string& dir,
                         const ClusterState& state, const NodeState& node,
                         const std::string& log_level, const LaunchChanges& changes = {});

}  // namespace sextant::cli

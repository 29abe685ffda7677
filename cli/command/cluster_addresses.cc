// See cluster_addresses.h.
#include "cli/command/cluster_addresses.h"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <nlohmann/json.hpp>

#include "cli/command/shell_word.h"
#include "cli/operations/cluster/cluster_edge.h"
#include "client/admin/status_client.h"
#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "local-cluster/launch_command.h"
#include "local-cluster/regions.h"
#include "local-cluster/security.h"

namespace sextant::cli {
namespace {

// The compute node that leads now, which after a failover is not the one that was made to.
struct CurrentLeader {
  const NodeState* node = nullptr;
  bool serves = false;
};

CurrentLeader FindCurrentLeader(const ClusterState& state, bool has_waited) {
  // Nodes that have just served will answer, however busy the machine is.
  const absl::Duration timeout = has_waited ? absl::Seconds(30) : rpc::kStatusTimeout;
  const auto answers = admin::AskEach(state.ComputeAddresses(), rpc::BriefComputeQuery(timeout));
  const admin::ComputeNodeAnswer& best = answers[admin::FindWriter(answers)];
  if (!best.status.ok()) return {&state.writer(), has_waited};
  if (IsFollowerRole(rpc::RoleOf(*best.status))) return {&state.writer(), false};
  return {&*std::ranges::find(state.nodes, best.address, &NodeState::listen),
          has_waited && rpc::IsOpen(*best.status)};
}

nlohmann::ordered_json NodesJson(const ClusterState& state) {
  auto nodes = nlohmann::ordered_json::array();
  for (const NodeState& node : state.nodes) {
    nodes.push_back({{"name", node.name},
                     {"role", node.is_writer() ? "writer"
                              : node.is_reader ? "reader"
                                               : "storage"},
                     {"zone", node.zone},
                     {"listen", node.listen},
                     {"metrics", node.metrics},
                     {"http", node.http},
                     {"mysql", node.mysql},
                     {"pid", node.process.pid},
                     {"process", ToString(StateOf(node.process))}});
  }
  return nodes;
}

std::string UrlOf(const ClusterState& state, const NodeState& node) {
  return Text(state.is_secure ? "https://" : "http://", node.http);
}

void PrintEdge(const std::string& dir, const ClusterState& state) {
  if (!state.edge.has_value()) return;
  const NodeState& edge = *state.edge;
  const HostPort mysql = ParseHostPort(edge.mysql).value_or(HostPort());
  const std::string authority = ShellWord(AuthorityPath(dir));
  std::cout << "the edge" << (state.region.empty() ? "" : " of " + state.region)
            << " keeps its addresses through failovers: MySQL at " << edge.mysql
            << ", libSQL and PlanetScale at " << UrlOf(state, edge) << "\n";
  std::cout << "  mariadb --host " << mysql.host << " --port " << mysql.port;
  if (state.is_secure) {
    std::cout << " --ssl-ca " << authority << " --ssl-verify-server-cert --user NAME --password";
  }
  std::cout << " main\n  curl "
            << (state.is_secure ? Text("--cacert ", authority, " --user NAME ") : "")
            << UrlOf(state, edge)
            << R"(/v2/pipeline -d '{"requests":[{"type":"execute","stmt":{"sql":"SELECT 1"}}]}')"
            << "\n";
}

void PrintComputeNodes(const LocalCluster& cluster, const CurrentLeader& leader) {
  const ClusterState& state = cluster.state();
  const NodeState& node = *leader.node;
  const std::string& role = state.writer().name;  // "writer" or "source"
  std::cout << "cluster is up in " << cluster.dir() << "; the " << role
            << (node.is_reader ? Text(", now ", node.name, ",") : "")
            << (leader.serves ? " serves at " : " was started at ") << node.listen << "\n";
  for (const NodeState& other : state.nodes) {
    if (!other.is_compute() || &other == &node) continue;
    std::cout << other.name << (other.is_reader ? "" : ", which now only reads,") << " at "
              << other.listen << "\n";
  }
  const bool has_edge = state.edge.has_value();
  if (!has_edge && std::getenv(kHttpVariable) != nullptr) return;
  std::cout << "the console is at " << UrlOf(state, has_edge ? *state.edge : node) << "/console\n";
  if (has_edge || std::getenv(kMysqlVariable) != nullptr) return;
  std::cout << "clients of libSQL reach the " << role << " at " << UrlOf(state, node)
            << ", those of MySQL at " << node.mysql << "\n";
}

}  // namespace

void PrintUp(const GlobalOptions& options, const LocalCluster& cluster, bool has_waited) {
  const ClusterState& state = cluster.state();
  const CurrentLeader leader = FindCurrentLeader(state, has_waited);
  if (options.json()) {
    nlohmann::ordered_json json = {{"dir", cluster.dir()},
                                   {"endpoint", leader.node->listen},
                                   {"serving", leader.serves},
                                   {"nodes", NodesJson(state)}};
    if (state.edge.has_value()) json["edge"] = EdgeJson(ObserveEdge(*state.edge));
    return PrintJson(json);
  }
  PrintComputeNodes(cluster, leader);
  PrintEdge(cluster.dir(), state);
  if (!state.is_secure) return;
  std::cout << "the cluster uses TLS, and anyone who can read its folder has full access; clients "
               "verify it with "
            << AuthorityPath(cluster.dir())
            << "\nand log in as users: `sextant user add NAME --role writer` creates one\n";
}

absl::Status PrintEdgesOfRegions(const std::string& dir) {
  ASSIGN_OR_RETURN(const std::vector<Region> regions, LoadRegions(dir));
  for (const Region& region : regions) PrintEdge(region.dir, region.state);
  return absl::OkStatus();
}

}  // namespace sextant::cli

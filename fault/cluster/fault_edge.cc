// See fault_edge.h.
#include "fault/cluster/fault_edge.h"

#include <httplib.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_join.h"
#include "client/routes/etcd_client.h"
#include "client/routes/route_record.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "local-cluster/addresses.h"
#include "local-cluster/etcd_launch.h"
#include "local-cluster/launch_command.h"

namespace sextant::fault {
namespace {

constexpr size_t kEtcdClients = 0, kEtcdPeers = 1;
constexpr absl::Duration kEdgeTimeout = absl::Seconds(60);
constexpr absl::Duration kEdgeInterval = absl::Milliseconds(20);
// Clients wait for it through every fault: it is to end by an answer.
constexpr char kPatienceMs[] = "10000";

// Null: it does not answer.
nlohmann::json StatusOfEdge(const FaultEdge::Edge& edge) {
  const httplib::Result answer = httplib::Client("http://" + edge.metrics).Get("/status");
  return answer ? TryParseJson(answer->body) : nlohmann::json();
}

// The regions of everybody's route, in the order that counts now.
Names OrderOf(const nlohmann::json& status) {
  const auto path = "/routes/*/regions"_json_pointer;
  return status.contains(path) ? status[path].get<Names>() : Names{""};
}

}  // namespace

bool FaultEdge::CanStart() { return std::filesystem::exists(edge::kEtcd); }

absl::StatusOr<std::unique_ptr<FaultEdge>> FaultEdge::Make(std::string directory, bool reads_near) {
  std::error_code error;
  std::filesystem::create_directories(directory + "/logs", error);
  if (error) return absl::UnavailableError(Text("cannot make ", directory, ": ", error.message()));
  std::unique_ptr<FaultEdge> made(new FaultEdge(std::move(directory), reads_near));
  const Names names = reads_near ? Names{kEdge} : Names{kEdge, Text(kEdge, "-2")};
  ASSIGN_OR_RETURN(const Names free, cli::PickAddresses(2 + 4 * names.size()));
  made->etcd_addresses_ = {free[0], free[1]};
  for (size_t at = 2; const std::string& name : names) {
    made->edges_.push_back({name, free[at], free[at + 1], free[at + 2], free[at + 3], {}});
    at += 4;
  }
  return made;
}

std::vector<cli::Region> FaultEdge::places() const {
  cli::Region edge{.name = kEdge}, etcd{.name = kEtcd};
  etcd.state.nodes = {{.name = kEtcd, .listen = etcd_addresses_[kEtcdClients]}};
  return {edge, etcd};
}

std::vector<Harness::Server> FaultEdge::Servers() const {
  std::vector<Server> servers = {{kEtcd, etcd_addresses_[kEtcdClients], directory_, kEtcd, etcd_,
                                  /*must_run=*/etcd_.pid != 0}};
  for (const Edge& edge : edges_) {
    servers.push_back({edge.name, edge.listen, directory_, edge.name, edge.process,
                       /*must_run=*/edge.process.pid != 0});
  }
  return servers;
}

absl::Status FaultEdge::StartEtcd() {
  cli::LaunchOptions launch =
      edge::EtcdLaunch(directory_, {etcd_addresses_[kEtcdClients], etcd_addresses_[kEtcdPeers]});
  launch.log_file = cli::LogPath(directory_, kEtcd);
  RETURN_IF_ERROR(Launch(kEtcd, launch, &etcd_));
  return Await(kEdgeTimeout, kEdgeInterval, [&] {
    return edge::EtcdClient({etcd_addresses_[kEtcdClients]}).Read(edge::kRoutes).status();
  });
}

absl::Status FaultEdge::Start(const std::vector<cli::Region>& regions, const Reach& reach) {
  ASSIGN_OR_RETURN(const cli::Binaries binaries, cli::FindBinaries());
  Names flags = {"--patience-ms", kPatienceMs};
  if (reads_near_) flags.insert(flags.end(), {"--reads-from", "nearest"});
  Names names;
  for (const cli::Region& region : regions) {
    Names nodes;
    for (const cli::NodeState& node : region.state.nodes) {
      if (node.is_compute()) nodes.push_back(reach(region, node));
    }
    names.push_back(region.name);
    flags.insert(flags.end(), {"--region", Text(region.name, "=", absl::StrJoin(nodes, ","))});
  }
  const cli::Region etcd = places().back();
  flags.insert(flags.end(), {"--etcd", reach(etcd, etcd.state.nodes.front())});
  RETURN_IF_ERROR(StartEtcd());
  RETURN_IF_ERROR(SetRoute(names));
  for (Edge& edge : edges_) {
    // With a ready file, the edge ends when its folder is deleted.
    Names command = {binaries.edge_node(),
                     "--mysql-listen=" + edge.mysql,
                     "--http-listen=" + edge.http,
                     "--listen=" + edge.listen,
                     "--metrics-listen=" + edge.metrics,
                     Text("--ready-file=", directory_, "/", edge.name, ".ready")};
    command.insert(command.end(), flags.begin(), flags.end());
    RETURN_IF_ERROR(Launch(edge.name,
                           {.command = command, .log_file = cli::LogPath(directory_, edge.name)},
                           &edge.process));
  }
  return AwaitWhole(kEdgeTimeout);
}

absl::Status FaultEdge::SetRoute(const Names& regions) {
  edge::EtcdClient etcd({etcd_addresses_[kEtcdClients]});
  RETURN_IF_ERROR(
      etcd.Put(Text(edge::kRoutes, "*"), edge::ToValue(edge::RouteRecord{regions, {}})));
  route_ = regions;
  ASSIGN_OR_RETURN(const edge::EtcdClient::Snapshot now, etcd.Read(edge::kRoutes));
  return etcd.Compact(now.revision);
}

absl::Status FaultEdge::Inflict(const Step& step) {
  switch (step.fault) {
    case Fault::kSetRoute:
      return SetRoute(step.targets);
    case Fault::kKill:
      return Kill({kEtcd});
    case Fault::kPause:
      return Pause({kEtcd});
    default:
      return absl::InternalError("this fault does not apply to etcd");
  }
}

absl::Status FaultEdge::Mend(const Step& step) {
  if (step.fault == Fault::kKill) return StartEtcd();
  return step.fault == Fault::kPause ? Resume({kEtcd}) : absl::OkStatus();
}

absl::Status FaultEdge::AwaitFurther(const std::string& region) {
  return Await(kEdgeTimeout, kEdgeInterval, [&] {
    if (OrderOf(StatusOfEdge(edges_.front())).front() != region) return absl::OkStatus();
    return absl::UnavailableError(
        Text("the edge goes to ", region, " first, though it is far away"));
  });
}

std::string FaultEdge::WhatIsMissing(const Edge& edge) const {
  const nlohmann::json status = StatusOfEdge(edge);
  if (!status.is_object()) return "it does not answer";
  if (status.value("users", "") != "known") return "it knows no users";
  const Names route = OrderOf(status);
  if (!std::ranges::is_permutation(route, route_)) {
    return Text("its route is ", absl::StrJoin(route, " "), ", not ", absl::StrJoin(route_, " "));
  }
  for (const auto& [name, region] : status["regions"].items()) {
    if (!region.value("serves", false)) return Text("region ", name, " does not serve it");
  }
  return "";
}

absl::Status FaultEdge::AwaitWhole(absl::Duration timeout) {
  return Await(timeout, kEdgeInterval, [&] {
    for (const Edge& edge : edges_) {
      const std::string missing = WhatIsMissing(edge);
      if (!missing.empty()) return absl::UnavailableError(Text(edge.name, ": ", missing));
    }
    return absl::OkStatus();
  });
}

}  // namespace sextant::fault

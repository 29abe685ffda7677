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

constexpr size_t kMysql = 0, kHttp = 1, kListen = 2, kMetrics = 3, kEtcdClients = 4, kEtcdPeers = 5;
constexpr absl::Duration kEdgeTimeout = absl::Seconds(60);
constexpr absl::Duration kEdgeInterval = absl::Milliseconds(20);
// Clients wait for it through every fault: it is to end by an answer.
constexpr char kPatienceMs[] = "10000";

// The regions of everybody's route, in the order that counts now.
Names OrderOf(const nlohmann::json& status) {
  const auto path = "/routes/*/regions"_json_pointer;
  return status.contains(path) ? status[path].get<Names>() : Names{""};
}

}  // namespace

bool FaultEdge::CanStart() { return std::filesystem::exists(edge::kEtcd); }

absl::StatusOr<std::unique_ptr<FaultEdge>> FaultEdge::Make(std::string directory) {
  std::error_code error;
  std::filesystem::create_directories(directory + "/logs", error);
  if (error) return absl::UnavailableError(Text("cannot make ", directory, ": ", error.message()));
  std::unique_ptr<FaultEdge> edge(new FaultEdge(std::move(directory)));
  ASSIGN_OR_RETURN(edge->addresses_, cli::PickAddresses(kEtcdPeers + 1));
  return edge;
}

std::vector<cli::Region> FaultEdge::places() const {
  cli::Region edge{.name = kEdge}, etcd{.name = kEtcd};
  etcd.state.nodes = {{.name = kEtcd, .listen = addresses_[kEtcdClients]}};
  return {edge, etcd};
}

std::vector<Harness::Server> FaultEdge::Servers() const {
  return {{kEdge, addresses_[kListen], directory_, kEdge, edge_, /*must_run=*/edge_.pid != 0},
          {kEtcd, addresses_[kEtcdClients], directory_, kEtcd, etcd_, /*must_run=*/etcd_.pid != 0}};
}

absl::Status FaultEdge::StartEtcd() {
  cli::LaunchOptions launch =
      edge::EtcdLaunch(directory_, {addresses_[kEtcdClients], addresses_[kEtcdPeers]});
  launch.log_file = cli::LogPath(directory_, kEtcd);
  RETURN_IF_ERROR(Launch(kEtcd, launch, &etcd_));
  return Await(kEdgeTimeout, kEdgeInterval, [&] {
    return edge::EtcdClient({addresses_[kEtcdClients]}).Read(edge::kRoutes).status();
  });
}

absl::Status FaultEdge::Start(const std::vector<cli::Region>& regions, const Reach& reach) {
  ASSIGN_OR_RETURN(const cli::Binaries binaries, cli::FindBinaries());
  Names command = {binaries.folder + "/sextant-edge-node",
                   "--mysql-listen",
                   addresses_[kMysql],
                   "--http-listen",
                   addresses_[kHttp],
                   "--listen",
                   addresses_[kListen],
                   "--metrics-listen",
                   addresses_[kMetrics],
                   "--ready-file",  // it ends when its folder is deleted
                   directory_ + "/edge.ready",
                   "--patience-ms",
                   kPatienceMs};
  Names names;
  for (const cli::Region& region : regions) {
    Names nodes;
    for (const cli::NodeState& node : region.state.nodes) {
      if (node.is_compute()) nodes.push_back(reach(region, node));
    }
    names.push_back(region.name);
    command.insert(command.end(), {"--region", Text(region.name, "=", absl::StrJoin(nodes, ","))});
  }
  const cli::Region etcd = places().back();
  command.insert(command.end(), {"--etcd", reach(etcd, etcd.state.nodes.front())});
  RETURN_IF_ERROR(StartEtcd());
  RETURN_IF_ERROR(SetRoute(names));
  RETURN_IF_ERROR(
      Launch(kEdge, {.command = command, .log_file = cli::LogPath(directory_, kEdge)}, &edge_));
  return AwaitWhole(kEdgeTimeout);
}

absl::Status FaultEdge::SetRoute(const Names& regions) {
  edge::EtcdClient etcd({addresses_[kEtcdClients]});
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

nlohmann::json FaultEdge::Status() const {
  const httplib::Result answer = httplib::Client("http://" + addresses_[kMetrics]).Get("/status");
  return answer ? TryParseJson(answer->body) : nlohmann::json();
}

absl::Status FaultEdge::AwaitFurther(const std::string& region) {
  return Await(kEdgeTimeout, kEdgeInterval, [&] {
    if (OrderOf(Status()).front() != region) return absl::OkStatus();
    return absl::UnavailableError(
        Text("the edge goes to ", region, " first, though it is far away"));
  });
}

std::string FaultEdge::WhatIsMissing() const {
  const nlohmann::json status = Status();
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
    const std::string missing = WhatIsMissing();
    return missing.empty() ? absl::OkStatus() : absl::UnavailableError(Text("the edge: ", missing));
  });
}

}  // namespace sextant::fault

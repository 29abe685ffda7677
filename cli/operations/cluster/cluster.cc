// Cluster for a local cluster, and for compute nodes that are known only by --endpoints.
#include "cli/operations/cluster/cluster.h"

#include <algorithm>
#include <cstdlib>
#include <future>
#include <set>

#include "absl/strings/str_join.h"
#include "cli/operations/backup/archive_record.h"
#include "cli/operations/cluster/cluster_start.h"
#include "cli/operations/cluster/remote.h"
#include "cli/operations/cluster/rolling_restart.h"
#include "cli/operations/cluster/upgrade.h"
#include "cli/operations/regions/region_rejoin.h"
#include "client/database_login.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/rpc/status_wire.h"
#include "local-cluster/databases.h"
#include "local-cluster/programs.h"
#include "sql/shard/shard_name.h"
#include "status/local_nodes.h"

namespace sextant::cli {
namespace {

bool IsRunning(const ClusterState& state, const std::string& address) {
  return std::ranges::any_of(state.nodes, [&](const NodeState& node) {
    return node.listen == address && StateOf(node.process) == ProcessState::kRunning;
  });
}

// Asks those again that had no answer in time though they run: they may be busy. One that is paused
// delays nobody.
template <typename Ask>
auto AskBusy(const ClusterState& state, const std::vector<std::string>& addresses, const Ask& ask) {
  constexpr int kRounds = 5;
  auto answers = ask(addresses);
  for (int round = 1; round < kRounds; ++round) {
    std::vector<size_t> late;
    std::vector<std::string> again;
    for (size_t i = 0; i < answers.size(); ++i) {
      if (!admin::IsLate(answers[i].status()) || !IsRunning(state, addresses[i])) continue;
      late.push_back(i);
      again.push_back(addresses[i]);
    }
    if (late.empty()) break;
    auto more = ask(again);
    for (size_t i = 0; i < late.size(); ++i) answers[late[i]] = std::move(more[i]);
  }
  return answers;
}

admin::ClusterStatus AskCluster(const ClusterState& state) {
  std::future<std::vector<admin::StorageAnswer>> storage = std::async(std::launch::async, [&state] {
    return AskBusy(state, state.StorageAddresses(), [&state](const auto& addresses) {
      return admin::AskStorageNodesOf(state.volume(), addresses);
    });
  });
  const std::vector<std::string> addresses = state.ComputeAddresses();
  auto statuses =
      AskBusy(state, addresses, [](const auto& some) { return admin::AskComputeNodes(some); });
  std::vector<ComputeNodeAnswer> compute;
  for (size_t i = 0; i < addresses.size(); ++i) {
    compute.push_back({addresses[i], std::move(statuses[i])});
  }
  return admin::MakeClusterStatus(LocalNodes(state), storage.get(), compute);
}

// Nobody is asked: whoever answers at its addresses is not of this folder.
admin::ClusterStatus StatusOfStopped(const ClusterState& state) {
  const absl::Status stopped = absl::UnavailableError("it is stopped");
  std::vector<ComputeNodeAnswer> compute;
  for (const std::string& address : state.ComputeAddresses()) compute.push_back({address, stopped});
  return admin::MakeClusterStatus(
      LocalNodes(state),
      std::vector<admin::StorageAnswer>(state.StorageAddresses().size(), stopped), compute);
}

ListedDatabase ListLocal(const ClusterState& state) {
  ListedDatabase listed{{.name = state.database.has_value() ? state.database->name : kMainDatabase,
                         .state = "stopped",
                         .volume = state.volume(),
                         .endpoints = state.ComputeAddresses()}};
  if (state.database.has_value()) listed.view.branch = state.database->branch;
  if (state.database.has_value() && state.database->is_dropping) {
    listed.view.state = "dropping";
    return listed;
  }
  // Whoever answers at the address of a stopped node is not of this folder.
  for (const NodeState& node : state.nodes) {
    if (node.is_compute() && StateOf(node.process) != ProcessState::kStopped) {
      listed.running.push_back(node);
    }
  }
  return listed;
}

absl::StatusOr<std::vector<client::DatabaseEntry>> ListAtEndpoints(
    const std::vector<std::string>& endpoints) {
  std::vector<client::DatabaseEntry> list;
  const auto answers = admin::AskEach(endpoints, rpc::BriefComputeQuery(absl::Seconds(5)));
  for (const admin::ComputeNodeAnswer& answer : answers) {
    if (!answer.status.ok()) continue;
    const std::string& name = answer.status->database();
    list.push_back(
        {name.empty() ? kMainDatabase : name, VolumeId(answer.status->volume()), {answer.address}});
  }
  if (list.empty()) return answers.front().status.status();
  return list;
}

// A node keeps the settings of its environment, unless this command's environment has others.
absl::StatusOr<std::vector<std::string>> KeptSettings(const NodeState& node) {
  ASSIGN_OR_RETURN(const Environment settings, SettingsOf(node));
  std::vector<std::string> kept;
  for (const auto& [name, value] : settings) {
    if (std::getenv(name.c_str()) == nullptr) kept.push_back(Text(name, "=", value));
  }
  return kept;
}

class ClusterInFolder final : public Cluster {
 public:
  explicit ClusterInFolder(GlobalOptions options) : options_(std::move(options)) {}

  absl::StatusOr<admin::ClusterStatus> GatherStatus() const override {
    if (!options_.endpoints.empty()) {
      ASSIGN_OR_RETURN(const std::vector<ComputeNodeAnswer> compute,
                       AskAllComputeNodes(options_, rpc::IsOpen));
      RETURN_IF_ERROR(compute[admin::FindWriter(compute)].status.status());
      return admin::MakeClusterStatus({}, {}, compute);
    }
    ASSIGN_OR_RETURN(const ClusterState state, LoadState(options_.dir));
    RETURN_IF_ERROR(SpeakTo(options_.dir, state));
    return state.is_stopped() ? StatusOfStopped(state) : AskCluster(state);
  }

  absl::StatusOr<std::vector<ListedDatabase>> Databases(bool with_main) const override {
    ASSIGN_OR_RETURN(const std::vector<DatabaseFolder> databases, LoadDatabases(options_.dir));
    std::vector<ListedDatabase> list;
    if (with_main) {
      ASSIGN_OR_RETURN(const ClusterState state, LoadState(options_.dir));
      RETURN_IF_ERROR(SpeakTo(options_.dir, state));
      list.push_back(ListLocal(state));
    }
    for (const DatabaseFolder& database : databases) list.push_back(ListLocal(database.state));
    return list;
  }

  absl::StatusOr<std::vector<client::DatabaseEntry>> VolumesOfMain() const override {
    if (!options_.endpoints.empty()) return ListAtEndpoints(options_.endpoints);
    ASSIGN_OR_RETURN(const ClusterState state, LoadRunningCluster(options_));
    const bool is_named = state.database.has_value() && !shard::IsShardName(state.database->name);
    if (is_named) return std::vector<client::DatabaseEntry>();
    return ListDatabases(ClusterFolder(options_.dir, state));
  }

  std::string RegionName() const override {
    return options_.endpoints.empty() ? LoadState(options_.dir).value_or(ClusterState()).region
                                      : "";
  }

  absl::StatusOr<std::vector<std::string>> NodeNames(const NodeKinds& only) const override {
    ASSIGN_OR_RETURN(const ClusterState state, LoadState(options_.dir));
    const bool are_targets = !only.compute && !only.storage;
    std::set<std::string> names;
    for (const NodeState& node : state.nodes) {
      if (are_targets || node.is_compute() == only.compute) names.insert(node.name);
      if (are_targets && !node.is_compute()) names.insert(node.zone);
    }
    if (are_targets && state.edge.has_value()) names.insert(kEdgeName);
    if (are_targets) names.insert("all");
    return std::vector<std::string>(names.begin(), names.end());
  }

  absl::StatusOr<GlobalOptions> OptionsOfSelected() const override { return options_; }

  // Each database has a folder of its own, so --dir suffices.
  std::string FlagsOfSelected() const override {
    return options_.endpoints.empty()
               ? Text(" --dir ", options_.dir)
               : Text(" --endpoints ", absl::StrJoin(options_.endpoints, ","));
  }

  std::string HowToStartComputeNodes() const override {
    return "`sextant cluster start writer --no-wait`";
  }

  absl::StatusOr<std::unique_ptr<RejoiningRegion>> LockRegion(const RejoinFlags& flags) override {
    return LockLocalRegion(options_, flags);
  }

  absl::StatusOr<std::unique_ptr<ProgramChange>> LockForUpgrade(
      const UpgradeFlags& flags) override {
    return LockLocalUpgrade(options_, flags);
  }

  std::vector<std::string> DatabasesToRestart() const override { return {""}; }

  std::vector<ClusterServer> Servers(fleet::ServerReport::Kind kind,
                                     const std::string& /*database*/) const override {
    std::vector<ClusterServer> servers;
    for (const NodeState* node : options_.locked->state().servers()) {
      fleet::ServerReport report;
      report.set_name(node->name);
      report.set_listen(node->listen);
      report.set_kind(node->is_edge()      ? fleet::ServerReport::EDGE
                      : node->is_compute() ? fleet::ServerReport::COMPUTE
                                           : fleet::ServerReport::STORAGE);
      if (report.kind() == kind) servers.push_back({.report = std::move(report)});
    }
    return servers;
  }

  absl::StatusOr<std::vector<std::string>> EndpointsOf(
      const std::string& /*database*/) const override {
    return options_.locked->state().ComputeAddresses();
  }

  // A node that is stopped or paused is left as it is.
  absl::Status Restart(const ClusterServer& server, bool is_mirror,
                       const RestartOptions& options) override {
    LocalCluster& cluster = *options_.locked;
    const std::vector<const NodeState*> servers = cluster.state().servers();
    const NodeState& node = **std::ranges::find(servers, server.report.name(), &NodeState::name);
    if (StateOf(node.process) != ProcessState::kRunning) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::vector<std::string> settings, KeptSettings(node));
    cluster.Stop({node.name}, options.grace);
    const absl::Status replaced = is_mirror ? PromoteReader(cluster.state().ComputeAddresses(),
                                                            RoleKind::kMirror, options.timeout)
                                            : absl::OkStatus();
    RETURN_IF_ERROR(cluster.Start({node.name}, "", options.timeout, {}, settings).status());
    RETURN_IF_ERROR(replaced);
    return WaitForComputeNodes(&cluster, {node.name}, absl::Now() + options.timeout);
  }

  absl::Status AwaitAllHealthy(absl::Duration timeout) override {
    RETURN_IF_ERROR(AwaitHealthy(options_.locked->state().ComputeAddresses(), timeout).status());
    ASSIGN_OR_RETURN(const auto databases, LoadDatabases(options_.locked->dir()));
    for (const DatabaseFolder& database : databases) {
      if (!database.runs()) continue;
      RETURN_IF_ERROR(ErrorAbout(
          database.name, AwaitHealthy(database.state.ComputeAddresses(), timeout).status()));
    }
    return absl::OkStatus();
  }

  absl::Status ExplainStopAt(const ClusterServer& server,
                             const absl::Status& status) const override {
    return ErrorAbout(Text("the upgrade stopped at ", server.report.name(),
                           ", the nodes after it run the old programs"),
                      status);
  }

  absl::StatusOr<std::vector<ComputeNodeAnswer>> AskComputeNodes() const override {
    return AskAllComputeNodes(options_, rpc::IsOpen);
  }

  absl::StatusOr<StoredVolume> Storage() const override {
    RETURN_IF_ERROR(CheckMode(options_, "log"));
    if (options_.endpoints.empty()) {
      ASSIGN_OR_RETURN(const ClusterState state, LoadRunningCluster(options_));
      return StoredVolume{state.StorageAddresses(), state.volume(),
                          state.database.has_value() && state.database->branch.has_value()};
    }
    ASSIGN_OR_RETURN(const WriterAnswer node, AskWriterOfVolume(options_));
    StoredVolume stored{{}, VolumeId(node.status.volume()), node.status.has_branch()};
    for (const v1::StorageEndpoint& storage : node.status.storage_endpoints()) {
      stored.addresses.push_back(storage.address());
    }
    if (!stored.addresses.empty()) return stored;
    return absl::UnavailableError("the compute node does not name its storage nodes");
  }

  absl::StatusOr<GlobalOptions> OptionsOf(const std::string& database) const override {
    GlobalOptions options = options_;
    options.database = database;
    RETURN_IF_ERROR(SelectDatabase(&options));
    if (database == options_.database_or_main()) return options;
    ASSIGN_OR_RETURN(std::vector<std::string> nodes, ComputeEndpoints(options));
    client::UseLoginOf({.nodes = std::move(nodes), .login_file = LoginPath(options.dir)});
    return options;
  }

  std::unique_ptr<ArchiveRecord> Archive() const override {
    return ArchiveRecordInFolder(options_.dir);
  }

 private:
  const GlobalOptions options_;
};

}  // namespace

absl::StatusOr<WriterAnswer> Cluster::AwaitLeaderOf(const std::string& database,
                                                    absl::Duration timeout) {
  ASSIGN_OR_RETURN(const std::vector<std::string> nodes, EndpointsOf(database));
  return AwaitLeader(nodes, timeout);
}

absl::Status Cluster::AwaitHealthOf(const std::string& database, absl::Duration timeout) {
  ASSIGN_OR_RETURN(const std::vector<std::string> nodes, EndpointsOf(database));
  return AwaitHealthy(nodes, timeout).status();
}

absl::Status Cluster::ReplaceWriterOf(const std::string& database, absl::Duration timeout) {
  ASSIGN_OR_RETURN(const std::vector<std::string> nodes, EndpointsOf(database));
  return PromoteReader(nodes, RoleKind::kWriter, timeout);
}

std::unique_ptr<Cluster> ClusterOf(const GlobalOptions& options) {
  if (options.remote != nullptr) return ClusterOfAgents(options);
  return std::make_unique<ClusterInFolder>(options);
}

}  // namespace sextant::cli

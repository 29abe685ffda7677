// ProgramChange for a local cluster, and for compute nodes that are known only by --endpoints.
#include <iostream>
#include <memory>
#include <set>
#include <utility>

#include "cli/command/compute_nodes.h"
#include "cli/operations/cluster/remote.h"
#include "cli/operations/cluster/rolling_restart.h"
#include "cli/operations/cluster/upgrade.h"
#include "cli/operations/databases/named_databases.h"
#include "cli/operations/users/user_table.h"
#include "client/database_login.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "local-cluster/databases.h"
#include "local-cluster/local_cluster.h"
#include "local-cluster/local_edge.h"
#include "local-cluster/programs.h"
#include "local-cluster/regions.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {
namespace {

// A cluster, one of the regions, or a named database.
struct UpgradedCluster {
  LocalCluster cluster;
  std::string name;  // empty: the cluster
  bool writes = false;

  std::string prefix() const { return name.empty() ? "" : name + ": "; }
  absl::Status Named(const absl::Status& status) const {
    return status.ok() ? status : absl::Status(status.code(), Text(prefix(), status.message()));
  }
};

absl::StatusOr<std::vector<UpgradedCluster>> LockClusters(const std::string& dir) {
  ASSIGN_OR_RETURN(std::vector<Region> regions, LoadRegions(dir));
  if (regions.empty()) regions.push_back({.dir = dir});
  ASSIGN_OR_RETURN(const std::vector<DatabaseFolder> databases, LoadDatabases(dir));
  for (const DatabaseFolder& database : databases) {
    // The others get the cluster's programs when they are started.
    if (!database.runs()) continue;
    if (!shard::IsShardName(database.name)) client::UseLoginOf(database.entry());
    regions.push_back({.name = database.name, .dir = database.dir});
  }
  std::vector<UpgradedCluster> clusters;
  for (const Region& region : regions) {
    const std::string prefix = region.name.empty() ? "" : region.name + ": ";
    const auto print = [prefix](const std::string& line) { std::cerr << prefix << line << "\n"; };
    ASSIGN_OR_RETURN(LocalCluster cluster, LocalCluster::Open(region.dir, print));
    clusters.push_back({std::move(cluster), region.name});
  }
  return clusters;
}

absl::StatusOr<std::string> ChoosePrograms(const std::vector<UpgradedCluster>& clusters,
                                           const UpgradeFlags& flags) {
  if (!flags.is_back) return flags.folder();
  std::set<std::string> before;
  for (const UpgradedCluster& each : clusters) before.insert(each.cluster.state().programs_before);
  before.erase("");
  if (before.size() == 1) return *before.begin();
  return absl::FailedPreconditionError(
      before.empty()
          ? "no upgrade of this cluster to another folder is known: name the programs with --to"
          : "the regions ran different programs before their last upgrades: name one with --to");
}

// Promoting a reader takes an admin. Without this check the upgrade would stop at its last step.
absl::Status CheckAdminForUpgrade(const LocalCluster& cluster, const std::string& leader) {
  const ClusterState& state = cluster.state();
  const absl::Status asked = CountUsers(leader).status();
  if (!absl::IsUnauthenticated(asked) && !absl::IsPermissionDenied(asked)) return absl::OkStatus();
  return absl::PermissionDeniedError(
      Text("the upgrade needs an admin's login, in ",
           state.database.has_value() ? LoginPath(cluster.dir()) : "SEXTANT_LOGIN or --login-file",
           ": ", asked.message()));
}

absl::StatusOr<ProgramComparison> CompareProgramsOf(const LocalCluster& cluster,
                                                    const Binaries& target) {
  RETURN_IF_ERROR(SpeakTo(cluster.dir(), cluster.state()));
  if (cluster.state().edge.has_value()) RETURN_IF_ERROR(CheckEdgeProgram(target));
  return ComparePrograms(cluster.state(), target);
}

absl::Status AwaitUpgradable(UpgradedCluster* each, absl::Duration timeout) {
  const ClusterState& state = each->cluster.state();
  if (state.is_stopped()) return absl::OkStatus();
  RETURN_IF_ERROR(SpeakTo(each->cluster.dir(), state));
  ASSIGN_OR_RETURN(const WriterAnswer leader, AwaitHealthy(state.ComputeAddresses(), timeout));
  each->writes = rpc::RoleOf(leader.status) != RoleKind::kMirror;
  return state.settings.is_binlog() ? absl::OkStatus()
                                    : CheckAdminForUpgrade(each->cluster, leader.address);
}

// A following region can wait for its nodes without delaying a commit, so it tries the programs
// first.
absl::Status RestartClusters(std::vector<UpgradedCluster>* clusters,
                             const RestartOptions& options) {
  for (const bool writes : {false, true}) {
    for (UpgradedCluster& each : *clusters) {
      if (each.writes != writes || each.cluster.state().is_stopped()) continue;
      RETURN_IF_ERROR(SpeakTo(each.cluster.dir(), each.cluster.state()));
      RETURN_IF_ERROR(
          each.Named(RestartServersInTurn(*ClusterOf({.locked = &each.cluster}), options)));
    }
  }
  // The mirrors open their volumes again for the new writer.
  for (UpgradedCluster& each : *clusters) {
    if (each.writes || each.cluster.state().is_stopped()) continue;
    RETURN_IF_ERROR(each.Named(
        AwaitHealthy(each.cluster.state().ComputeAddresses(), options.timeout).status()));
  }
  return absl::OkStatus();
}

Upgraded DescribeUpgraded(const std::vector<UpgradedCluster>& clusters,
                          const std::string& programs) {
  Upgraded done;
  for (const UpgradedCluster& each : clusters) {
    const ClusterState& state = each.cluster.state();
    done.summary +=
        Text(each.prefix(),
             state.is_stopped() ? "the cluster is stopped: its nodes will start with "
                                : "every node runs ",
             "the programs ", programs.empty() ? "next to this command" : "in " + programs, "\n");
    for (const NodeState* node : state.servers()) {
      if (StateOf(node->process) != ProcessState::kPaused) continue;
      done.warnings += Text("warning: ", each.prefix(), node->name,
                            " is paused and was not restarted: resume it and repeat the upgrade\n");
    }
  }
  return done;
}

class ChangeInFolder final : public ProgramChange {
 public:
  ChangeInFolder(std::vector<UpgradedCluster> clusters, UpgradeFlags flags)
      : clusters_(std::move(clusters)), flags_(std::move(flags)) {}

  absl::StatusOr<std::vector<ProgramComparison>> Compare() override {
    ASSIGN_OR_RETURN(programs_, ChoosePrograms(clusters_, flags_));
    ASSIGN_OR_RETURN(target_, FindBinaries(programs_));
    std::vector<ProgramComparison> parts;
    for (const UpgradedCluster& each : clusters_) {
      absl::StatusOr<ProgramComparison> compared = CompareProgramsOf(each.cluster, target_);
      RETURN_IF_ERROR(each.Named(compared.status()));
      compared->part = each.name;
      parts.push_back(*std::move(compared));
    }
    return parts;
  }

  absl::Status AwaitReady() override {
    for (UpgradedCluster& each : clusters_) {
      RETURN_IF_ERROR(each.Named(AwaitUpgradable(&each, flags_.timeout())));
    }
    return absl::OkStatus();
  }

  std::string NameOfTarget() const override { return "the programs in " + target_.folder; }

  absl::StatusOr<Upgraded> Apply() override {
    ASSIGN_OR_RETURN(const FeatureSet features, FeaturesOf(target_));
    for (UpgradedCluster& each : clusters_) {
      RETURN_IF_ERROR(each.cluster.UsePrograms(programs_, {features.begin(), features.end()}));
    }
    // A second --back would turn round again.
    const std::string hint = flags_.is_back
                                 ? Text("run it with --to ", target_.folder, " to continue")
                                 : "run it again to continue, or with --back to revert";
    RETURN_IF_ERROR(WithHint(RestartClusters(&clusters_, flags_.restart()), hint));
    return DescribeUpgraded(clusters_, programs_);
  }

 private:
  std::vector<UpgradedCluster> clusters_;
  const UpgradeFlags flags_;
  std::string programs_;  // their folder; empty: next to this command
  Binaries target_;
};

// The nodes' programs cannot be run here. They are assumed to have the features of this release.
class ChangeAtEndpoints final : public ProgramChange {
 public:
  ChangeAtEndpoints(std::vector<std::string> endpoints, Binaries target)
      : endpoints_(std::move(endpoints)), target_(std::move(target)) {}

  absl::StatusOr<std::vector<ProgramComparison>> Compare() override {
    RETURN_IF_ERROR(CheckReleaseOf(target_));
    ASSIGN_OR_RETURN(const auto answers, AskAllComputeNodes({.endpoints = endpoints_}));
    for (const ComputeNodeAnswer& answer : answers) {
      if (absl::IsFailedPrecondition(answer.status.status())) return answer.status.status();
    }
    RETURN_IF_ERROR(answers[admin::FindWriter(answers)].status.status());
    ProgramComparison programs{.folder = target_.folder};
    ASSIGN_OR_RETURN(programs.has, FeaturesOf(target_));
    return std::vector{std::move(programs)};
  }
  std::string NameOfTarget() const override { return "the programs in " + target_.folder; }
  absl::StatusOr<Upgraded> Apply() override {
    return absl::InvalidArgumentError("--endpoints requires --check");
  }

 private:
  const std::vector<std::string> endpoints_;
  const Binaries target_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ProgramChange>> LockLocalUpgrade(const GlobalOptions& options,
                                                                const UpgradeFlags& flags) {
  if (!flags.restart_with.empty()) RETURN_IF_ERROR(NeedAgents(options).status());
  if (!options.endpoints.empty()) {
    ASSIGN_OR_RETURN(Binaries target, FindBinaries(flags.folder()));
    return std::make_unique<ChangeAtEndpoints>(options.endpoints, std::move(target));
  }
  ASSIGN_OR_RETURN(std::vector<UpgradedCluster> clusters, LockClusters(WholeCluster(options.dir)));
  return std::make_unique<ChangeInFolder>(std::move(clusters), flags);
}

}  // namespace sextant::cli

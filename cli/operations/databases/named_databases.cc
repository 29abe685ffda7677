// See named_databases.h.
#include "cli/operations/databases/named_databases.h"

#include <filesystem>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "cli/command/context.h"
#include "cli/operations/cluster/cluster_start.h"
#include "cli/operations/cluster/edge_routes.h"
#include "client/admin/status_client.h"
#include "client/admin/volume_deletion.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/quorum/quorum.h"
#include "common/run/poll.h"
#include "local-cluster/regions.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {
namespace {

absl::StatusOr<LocalCluster> OpenDatabase(const std::string& dir, const std::string& name) {
  return LocalCluster::Open(
      dir, [name](const std::string& line) { std::cerr << name << ": " << line << "\n"; });
}

std::vector<std::string> OwnNodes(const LocalCluster& database) {
  return *ResolveTargets(database.state(), {"all"});
}

NodeOutcomes StartDatabase(const std::string& dir, const std::string& name,
                           const std::string& log_level, bool no_wait, run::Deadline deadline) {
  ASSIGN_OR_RETURN(LocalCluster database, OpenDatabase(dir, name));
  NodeOutcomes outcomes = database.Start(OwnNodes(database), log_level, deadline - absl::Now());
  if (outcomes.ok() && !no_wait) {
    RETURN_IF_ERROR(WaitForComputeNodes(&database, OwnNodes(database), deadline));
  }
  return outcomes;
}

absl::Status CheckMayHaveDatabases(const ClusterState& cluster) {
  if (cluster.settings.is_binlog()) {
    return absl::FailedPreconditionError("a cluster in binlog mode has only the database main");
  }
  if (!cluster.region.empty()) {
    return absl::FailedPreconditionError("a cluster with regions has only the database main");
  }
  return absl::OkStatus();
}

// Two nodes of each zone that answer. A spare stands in for one that does not.
absl::StatusOr<std::vector<std::string>> ChooseFounders(const ClusterState& cluster) {
  constexpr int kPerZone = quorum::kMembers / quorum::kZones;
  const auto answers = admin::AskStorageNodes(cluster.StorageAddresses(), absl::Seconds(5));
  std::vector<std::string> founders, silent;
  std::map<std::string, int> per_zone;
  auto answer = answers.begin();
  for (const NodeState& node : cluster.nodes) {
    if (node.is_compute()) continue;
    const absl::StatusOr<v1::NodeStatus>& status = *answer++;
    if (!status.ok()) {
      silent.push_back(node.name);
    } else if (per_zone[node.zone]++ < kPerZone) {
      founders.push_back(node.name);
    }
  }
  if (founders.size() == quorum::kMembers) return founders;
  return absl::UnavailableError(
      Text("a new database needs two storage nodes in each zone, and these do not answer: ",
           absl::StrJoin(silent, ", ")));
}

}  // namespace

absl::StatusOr<std::string> WhyEdgeLacks(const std::string& metrics, const std::string& database) {
  const absl::StatusOr<nlohmann::ordered_json> status = StatusOfEdge(metrics);
  if (!status.ok()) return absl::UnavailableError(status.status().message());
  if (!status->contains("databases")) {
    return absl::FailedPreconditionError("it was started without --databases; restart it");
  }
  const std::string state = status->at("databases").value(database, "it does not list it");
  return state == "ok" ? "" : state;
}

std::string WholeCluster(const std::string& dir) {
  const absl::StatusOr<ClusterState> state = LoadState(dir);
  return state.ok() ? ClusterFolder(dir, *state) : dir;
}

absl::StatusOr<LocalCluster> LockRunningCluster(const std::string& dir, absl::Duration timeout) {
  const GlobalOptions whole{.dir = WholeCluster(dir)};
  ASSIGN_OR_RETURN(const std::vector<Region> regions, LoadRegions(whole.dir));
  if (!regions.empty()) {
    return absl::FailedPreconditionError(
        "a cluster with regions has only the database main, on one shard");
  }
  RETURN_IF_ERROR(LoadRunningCluster(whole).status());
  return LocalCluster::Open(
      whole.dir, [](const std::string& /*line*/) {}, timeout);
}

absl::Status ForEachDatabase(const std::string& dir, std::vector<NodeOutcome>* outcomes,
                             const std::function<NodeOutcomes(const DatabaseFolder&)>& act) {
  ASSIGN_OR_RETURN(const std::vector<DatabaseFolder> databases, LoadDatabases(dir));
  absl::Status first;
  for (const DatabaseFolder& database : databases) {
    const NodeOutcomes own = act(database);
    if (!own.ok()) {
      first.Update(ErrorAbout(database.name, own.status()));
      continue;
    }
    for (const NodeOutcome& outcome : *own) {
      outcomes->push_back({Text(database.name, "/", outcome.node), outcome.did, outcome.is_ok});
    }
  }
  return first;
}

NodeOutcomes StopDatabase(const DatabaseFolder& database, absl::Duration grace) {
  ASSIGN_OR_RETURN(LocalCluster opened, OpenDatabase(database.dir, database.name));
  return opened.Stop(OwnNodes(opened), grace);
}

absl::Status StartDatabases(const std::string& dir, const std::string& log_level, bool no_wait,
                            run::Deadline deadline, std::vector<NodeOutcome>* outcomes) {
  const auto start = [&](bool returns_at_once) {
    return [&, returns_at_once](const DatabaseFolder& database) -> NodeOutcomes {
      if (database.is_dropping()) return std::vector<NodeOutcome>();
      return StartDatabase(database.dir, database.name, log_level, returns_at_once, deadline);
    };
  };
  // All are started before any is waited for: one that cannot open holds up no other.
  RETURN_IF_ERROR(ForEachDatabase(dir, outcomes, start(/*returns_at_once=*/true)));
  std::vector<NodeOutcome> again;
  return no_wait ? absl::OkStatus() : ForEachDatabase(dir, &again, start(false));
}

absl::Status CreateDatabase(const LocalCluster& cluster, const std::string& name,
                            const ClusterSettings& settings,
                            const std::optional<volume::Branch>& branch, run::Deadline deadline) {
  RETURN_IF_ERROR(CheckDatabaseName(name));
  RETURN_IF_ERROR(CheckMayHaveDatabases(cluster.state()));
  const std::string dir = DatabasePath(cluster.dir(), name);
  const absl::StatusOr<ClusterState> before = LoadState(dir);
  if (before.ok()) RETURN_IF_ERROR(CheckMayStart(*before));
  if (name == kMainDatabase || (before.ok() && before->is_volume_created)) {
    return absl::AlreadyExistsError(Text("the cluster already has a database ", name));
  }
  if (absl::IsNotFound(before.status())) {
    ASSIGN_OR_RETURN(std::vector<std::string> founders, ChooseFounders(cluster.state()));
    RETURN_IF_ERROR(MakeDatabaseFolder(cluster.dir(), cluster.state(), name, settings,
                                       std::move(founders), branch));
  }
  return StartDatabase(dir, name, "", /*no_wait=*/false, deadline).status();
}

// An edge that does not run serves the database once it is started.
absl::Status AwaitEdgeServing(const ClusterState& cluster, const std::string& name,
                              run::Deadline deadline) {
  std::string seen = "it does not answer";
  for (run::Poll poll(deadline, absl::Milliseconds(50)); poll.Next();) {
    if (!cluster.edge || StateOf(cluster.edge->process) != ProcessState::kRunning) {
      return absl::OkStatus();
    }
    const absl::StatusOr<std::string> why = WhyEdgeLacks(cluster.edge->metrics, name);
    if (absl::IsFailedPrecondition(why.status())) {
      seen = std::string(why.status().message());
      break;
    }
    seen = why.value_or(seen);
    if (seen.empty()) return absl::OkStatus();
  }
  return absl::UnavailableError(
      Text("the database ", name, " was created, but the edge does not serve it: ", seen));
}

absl::Status DeleteFromStorage(VolumeId volume, const std::vector<std::string>& names,
                               const std::vector<std::string>& addresses, bool is_forced) {
  const std::vector<absl::Status> outcomes = admin::DeleteVolume(volume, addresses);
  std::vector<std::string> left;
  absl::Status first;
  for (size_t i = 0; i < outcomes.size(); ++i) {
    if (!outcomes[i].ok()) left.push_back(names[i]);
    first.Update(outcomes[i]);
  }
  if (first.ok()) return first;
  const std::string where = absl::StrJoin(left, ", ");
  if (is_forced) {
    std::cerr << "warning: the data of volume " << FormatVolumeId(volume) << " may remain on "
              << where << "\n";
    return absl::OkStatus();
  }
  return absl::UnavailableError(
      Text("the data is not deleted yet on ", where, " (", first.message(),
           "): repeat the command when they answer, or with --force if they are lost"));
}

absl::Status DropDatabase(const LocalCluster& cluster, const std::string& name, bool is_forced) {
  const std::string dir = DatabasePath(cluster.dir(), name);
  if (absl::IsNotFound(LoadState(dir).status())) {
    return absl::NotFoundError(Text("the cluster in ", cluster.dir(), " has no database ", name));
  }
  ASSIGN_OR_RETURN(LocalCluster database, OpenDatabase(dir, name));
  RETURN_IF_ERROR(database.MarkDropping());
  for (const NodeOutcome& stop : database.Stop(OwnNodes(database), absl::Seconds(10))) {
    if (!stop.is_ok) return absl::UnavailableError(Text(name, "/", stop.node, " ", stop.did));
  }
  const std::vector<std::string> names = NamesOfNodes(cluster.state(), /*compute=*/false);
  RETURN_IF_ERROR(DeleteFromStorage(database.state().volume(), names,
                                    cluster.state().StorageAddresses(), is_forced));
  std::error_code error;
  std::filesystem::remove_all(dir, error);
  return error ? CannotUse("delete", dir, error) : absl::OkStatus();
}

}  // namespace sextant::cli

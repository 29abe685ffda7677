// FakeCluster: a Cluster without processes, which answers from its fields and notes what is done.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cli/operations/backup/archive_record.h"
#include "cli/operations/cluster/cluster.h"
#include "cli/operations/cluster/upgrade.h"
#include "cli/operations/regions/region_rejoin.h"
#include "common/base/status.h"

namespace sextant::cli {

// What an operation has done, such as "restart az1-a", and the steps that are to fail.
struct FakeSteps {
  std::vector<std::string> taken;
  std::map<std::string, absl::Status> failures;

  absl::Status Take(const std::string& step) {
    taken.push_back(step);
    const auto failure = failures.find(step);
    return failure == failures.end() ? absl::OkStatus() : failure->second;
  }
};

class FakeCluster : public Cluster {
 public:
  // A server's address is its name. The result is valid until the next server is added.
  fleet::ServerReport& AddServer(fleet::ServerReport::Kind kind, const std::string& name,
                                 const std::string& database = "") {
    fleet::ServerReport& report = servers.emplace_back().report;
    report.set_kind(kind);
    report.set_name(name);
    report.set_listen(name);
    report.set_database(database);
    return report;
  }
  void AddLeader(const std::string& name, const std::string& database, const std::string& role) {
    AddServer(fleet::ServerReport::COMPUTE, name, database);
    WriterAnswer& leader = leaders[database];
    leader.address = name;
    leader.status.set_node(name);
    leader.status.set_role(role);
  }

  absl::StatusOr<admin::ClusterStatus> GatherStatus() const override { return status; }
  absl::StatusOr<std::vector<ListedDatabase>> Databases(bool with_main) const override {
    std::vector<ListedDatabase> list = databases;
    std::erase_if(list, [with_main](const ListedDatabase& database) {
      return !with_main && database.view.name == kMainDatabase;
    });
    return list;
  }
  absl::StatusOr<std::vector<client::DatabaseEntry>> VolumesOfMain() const override {
    return volumes_of_main;
  }
  std::string RegionName() const override { return region; }
  absl::StatusOr<std::vector<std::string>> NodeNames(const NodeKinds& /*only*/) const override {
    return absl::UnimplementedError("no operation asks for the names");
  }

  absl::StatusOr<GlobalOptions> OptionsOfSelected() const override { return GlobalOptions(); }
  std::string FlagsOfSelected() const override { return ""; }
  std::string HowToStartComputeNodes() const override { return ""; }
  absl::StatusOr<std::unique_ptr<RejoiningRegion>> LockRegion(
      const RejoinFlags& /*flags*/) override {
    if (rejoining == nullptr) return absl::AbortedError("another command has the lock");
    return std::move(rejoining);
  }
  absl::StatusOr<std::unique_ptr<ProgramChange>> LockForUpgrade(
      const UpgradeFlags& /*flags*/) override {
    if (program_change == nullptr) return absl::AbortedError("another command has the lock");
    return std::move(program_change);
  }

  std::vector<std::string> DatabasesToRestart() const override {
    std::vector<std::string> names;
    for (const auto& [database, leader] : leaders) names.push_back(database);
    return names;
  }
  std::vector<ClusterServer> Servers(fleet::ServerReport::Kind kind,
                                     const std::string& database) const override {
    std::vector<ClusterServer> list = servers;
    std::erase_if(list, [&](const ClusterServer& server) {
      return server.report.kind() != kind ||
             (kind == fleet::ServerReport::COMPUTE && server.report.database() != database);
    });
    return list;
  }
  absl::StatusOr<std::vector<std::string>> EndpointsOf(const std::string& database) const override {
    std::vector<std::string> addresses;
    for (const ClusterServer& node : Servers(fleet::ServerReport::COMPUTE, database)) {
      addresses.push_back(node.report.listen());
    }
    return addresses;
  }
  absl::StatusOr<WriterAnswer> AwaitLeaderOf(const std::string& database,
                                             absl::Duration /*timeout*/) override {
    const auto leader = leaders.find(database);
    if (leader == leaders.end()) return absl::UnavailableError("no node is the leader");
    return leader->second;
  }
  absl::Status AwaitHealthOf(const std::string& database, absl::Duration /*timeout*/) override {
    return steps.Take("await " + database);
  }
  absl::Status ReplaceWriterOf(const std::string& database, absl::Duration /*timeout*/) override {
    return steps.Take("promote in " + database);
  }
  absl::Status Restart(const ClusterServer& server, bool is_mirror,
                       const RestartOptions& /*options*/) override {
    return steps.Take((is_mirror ? "restart the mirror " : "restart ") + server.report.name());
  }
  absl::Status AwaitAllHealthy(absl::Duration /*timeout*/) override {
    return steps.Take("await all");
  }
  std::vector<v1::ComputeStatus> LeadersUnderController() override {
    std::vector<v1::ComputeStatus> list;
    for (const auto& [database, leader] : leaders) list.push_back(leader.status);
    return list;
  }

  absl::StatusOr<std::vector<ComputeNodeAnswer>> AskComputeNodes() const override {
    return answers;
  }
  absl::StatusOr<StoredVolume> Storage() const override { return StoredVolume(); }
  absl::StatusOr<GlobalOptions> OptionsOf(const std::string& database) const override {
    return GlobalOptions{.database = database};
  }
  std::unique_ptr<ArchiveRecord> Archive() const override { return nullptr; }

  FakeSteps steps;
  std::vector<ComputeNodeAnswer> answers;
  absl::StatusOr<admin::ClusterStatus> status = admin::ClusterStatus();
  std::vector<ListedDatabase> databases;
  std::vector<client::DatabaseEntry> volumes_of_main;
  std::string region;
  std::unique_ptr<RejoiningRegion> rejoining;
  std::unique_ptr<ProgramChange> program_change;
  std::vector<ClusterServer> servers;
  std::map<std::string, WriterAnswer> leaders;  // by database
};

}  // namespace sextant::cli

// LockedCluster for a cluster of agents. It changes the catalog, and waits for the controller.
#include <algorithm>
#include <iostream>
#include <utility>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "agent/client/held_lock.h"
#include "agent/core/branches.h"
#include "agent/core/creation.h"
#include "cli/operations/cluster/locked_cluster.h"
#include "cli/operations/cluster/remote.h"
#include "cli/operations/databases/named_databases.h"
#include "cli/operations/users/user_table.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/tls.h"
#include "common/run/clock.h"
#include "common/run/deadline.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {
namespace {

using fleet::Catalog;
using fleet::DatabaseRecord;

class LockedRemoteCluster final : public LockedCluster {
 public:
  LockedRemoteCluster(GlobalOptions options, std::unique_ptr<fleet::HeldLock> lock)
      : options_(std::move(options)), cluster_(*options_.remote), lock_(std::move(lock)) {}

  std::optional<VolumeId> VolumeOf(const std::string& name) const override {
    const DatabaseRecord* const database = fleet::FindDatabase(cluster_.catalog(), name);
    return database == nullptr ? std::nullopt : std::optional(VolumeId(database->volume()));
  }

  absl::StatusOr<GlobalOptions> OptionsOf(const std::string& name) const override {
    return OptionsOfRemoteDatabase(options_, name);
  }

  absl::Status CreateAndOpen(const WantedDatabase& wanted, run::Deadline deadline) override {
    const VolumeId volume = NamedVolume(static_cast<uint32_t>(run::Random64() | 1));
    RETURN_IF_ERROR(Update([&](Catalog* catalog) { return Add(wanted, volume, catalog); }));
    RETURN_IF_ERROR(AwaitDatabase(&cluster_, wanted.name, deadline));
    // It has no users, unlike a branch, and unlike a shard after its copy.
    if (!shard::IsShardName(wanted.name) && !wanted.branch.has_value()) {
      for (const std::string& node : cluster_.EndpointsOf(wanted.name).value_or(Addresses())) {
        rpc::UseLoginAt(node, "");
      }
    }
    return absl::OkStatus();
  }

  absl::Status Reveal(const std::string& name, run::Deadline deadline) override {
    RETURN_IF_ERROR(Update([&name](Catalog* catalog) {
      DatabaseRecord* const database = fleet::FindDatabase(catalog, name);
      if (database == nullptr) return fleet::NoSuchDatabase(name);
      database->set_is_hidden(false);
      return absl::OkStatus();
    }));
    // Without TLS an edge cannot read the restored users until it is given a login.
    return rpc::IsTlsOn() ? AwaitEdges(name, deadline) : absl::OkStatus();
  }

  absl::Status Drop(const std::string& name, bool is_forced) override {
    // A Create that has failed may have been committed all the same.
    RETURN_IF_ERROR(ReadCatalog());
    const std::optional<VolumeId> volume = VolumeOf(name);
    if (!volume.has_value()) return fleet::NoSuchDatabase(name);
    RETURN_IF_ERROR(Update([&](Catalog* catalog) { return fleet::BeginDrop(*volume, catalog); }));
    const absl::Status dropped = cluster_.Await(
        absl::Now() + absl::Minutes(1), [&] { return WhatDropLacks(name); }, ReportWaits());
    if (!absl::IsFailedPrecondition(dropped)) return dropped;
    if (!is_forced) return absl::UnavailableError(dropped.message());
    std::vector<std::string> names;
    const auto nodes = fleet::StorageNodesOf(cluster_.catalog(), cluster_.machines());
    names.reserve(nodes.size());
    for (const fleet::PlacedServer& node : nodes) names.push_back(node.server->name());
    RETURN_IF_ERROR(DeleteFromStorage(*volume, names, fleet::AddressesOf(nodes), is_forced));
    return Update([&volume](Catalog* catalog) {
      fleet::FinishDrop(*volume, catalog);
      return absl::OkStatus();
    });
  }

  absl::Status DropIfHidden(const std::string& name) override {
    const DatabaseRecord* const database = fleet::FindDatabase(cluster_.catalog(), name);
    if (database == nullptr || !database->is_hidden()) return absl::OkStatus();
    std::cerr << "dropping what an interrupted restore has left of " << name << "\n";
    return Drop(name, /*is_forced=*/false);
  }

  absl::Status EnsureShardLogin() override {
    if (rpc::IsTlsOn() ||
        std::ranges::all_of(cluster_.Members(), &fleet::MachineReport::has_login)) {
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(const Addresses main, cluster_.EndpointsOf(kMainDatabase));
    ASSIGN_OR_RETURN(const int64_t users, CountUsers(main.front()));
    if (users == 0) return absl::OkStatus();
    return absl::FailedPreconditionError(HowToLogAgentsIn(kMainDatabase));
  }

  // Agents use the parent's login by themselves (DatabaseListOf).
  absl::Status PrepareForBranch(const std::string& /*name*/, const std::string& /*parent*/,
                                const std::string& /*login*/) override {
    return absl::OkStatus();
  }

  absl::StatusOr<std::vector<sql::Statement>> LoginOfRestoredShards() override {
    std::cerr << HowToLogAgentsIn(kMainDatabase) << "\n";
    return std::vector<sql::Statement>();
  }

  absl::Status CheckLock() override { return lock_->Check(); }

  // What the holder of the lock decides on must be the committed catalog.
  absl::Status ReadCatalog() {
    return Update([](Catalog*) { return absl::OkStatus(); });
  }

 private:
  using Addresses = std::vector<std::string>;

  absl::Status Update(const fleet::CatalogChange& change) {
    return cluster_.Update(change, lock_->id());
  }

  absl::Status Add(const WantedDatabase& wanted, VolumeId volume, Catalog* catalog) const {
    if (!catalog->other_regions().empty()) {
      return absl::FailedPreconditionError(
          "a cluster with regions has only the database main, on one shard");
    }
    const DatabaseRecord* const main = fleet::FindDatabase(*catalog, kMainDatabase);
    if (main == nullptr) return cluster_.EndpointsOf(kMainDatabase).status();
    const DatabaseRecord* const known = fleet::FindDatabase(*catalog, wanted.name);
    const bool is_unfinished = known != nullptr && (known->state() == DatabaseRecord::CREATING ||
                                                    known->state() == DatabaseRecord::OPENING);
    if (is_unfinished) return absl::OkStatus();
    ASSIGN_OR_RETURN(
        DatabaseRecord database,
        fleet::PlaceDatabase(
            {.name = wanted.name,
             .volume = volume,
             .readers = wanted.readers.value_or(main->readers()),
             .read_only_readers = shard::IsShardName(wanted.name) ? main->read_only_readers() : 0,
             .page_bytes = wanted.page_bytes.value_or(main->page_bytes()),
             .segment_bytes = main->segment_bytes(),
             .protection_groups = wanted.protection_groups,
             .is_hidden = wanted.is_hidden},
            *catalog, cluster_.machines()));
    if (wanted.branch.has_value()) fleet::SetBranch(*wanted.branch, &database);
    return fleet::AddDatabase(std::move(database), catalog);
  }

  absl::Status AwaitEdges(const std::string& name, run::Deadline deadline) override {
    const DatabaseRecord* const database = fleet::FindDatabase(cluster_.catalog(), name);
    if (database != nullptr && database->is_hidden()) return absl::OkStatus();
    const auto check = [&]() -> absl::Status {
      for (const fleet::PlacedServer& edge :
           fleet::EdgesOf(cluster_.catalog(), cluster_.machines())) {
        if (!edge.is_serving()) continue;
        // The metrics port may be closed to this machine.
        const std::string why = WhyEdgeLacks(edge.server->metrics(), name).value_or("");
        if (why.empty()) continue;
        return absl::UnavailableError(
            Text(name, " was created, but ", edge.server->name(), " does not serve it: ", why));
      }
      return absl::OkStatus();
    };
    return cluster_.Await(deadline, check, ReportWaits());
  }

  // FAILED_PRECONDITION: waiting does not help.
  absl::Status WhatDropLacks(const std::string& name) const {
    if (!VolumeOf(name).has_value()) return absl::OkStatus();
    std::vector<std::string> silent;
    for (const fleet::PlacedServer& node :
         fleet::StorageNodesOf(cluster_.catalog(), cluster_.machines())) {
      const bool is_down =
          !fleet::IsLive(*node.machine) || node.server->state() == fleet::ServerReport::STOPPED;
      if (is_down) silent.push_back(node.server->name());
    }
    if (silent.empty()) return absl::UnavailableError(Text(name, " is being deleted"));
    return absl::FailedPreconditionError(
        Text("the data is not deleted yet on ", absl::StrJoin(silent, ", "),
             ". The cluster finishes that when they answer; --force gives up on them"));
  }

  const GlobalOptions options_;
  fleet::RemoteCluster& cluster_;
  const std::unique_ptr<fleet::HeldLock> lock_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<LockedCluster>> LockRemoteCluster(const GlobalOptions& options,
                                                                 const std::string& command,
                                                                 absl::Duration timeout) {
  ASSIGN_OR_RETURN(fleet::RemoteCluster* const remote, NeedAgents(options));
  ASSIGN_OR_RETURN(std::unique_ptr<fleet::HeldLock> lock,
                   fleet::HeldLock::Take(*remote, command, timeout));
  auto cluster = std::make_unique<LockedRemoteCluster>(options, std::move(lock));
  RETURN_IF_ERROR(cluster->ReadCatalog());
  RETURN_IF_ERROR(remote->Refresh());
  return cluster;
}

}  // namespace sextant::cli

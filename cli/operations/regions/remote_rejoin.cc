// RejoiningRegion for a region of agents.
//
// The storage nodes also hold the region's catalog, so they give up only the segments of main, one
// node at a time. The catalog records each step, so an interrupted command can be repeated.
#include <algorithm>
#include <filesystem>
#include <iostream>
#include <memory>
#include <utility>

#include "absl/time/clock.h"
#include "agent/client/held_lock.h"
#include "agent/core/creation.h"
#include "cli/operations/backup/storage_export.h"
#include "cli/operations/cluster/remote.h"
#include "cli/operations/regions/region_rejoin.h"
#include "cli/operations/regions/remote_regions.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kRejoinStepTimeout = absl::Minutes(1);
constexpr absl::Duration kFindPrimaryTimeout = absl::Seconds(15);

// The compute nodes of a region may all be stopped, so each region's own agents name them.
absl::StatusOr<admin::RegionViews> ObserveRegions(const std::vector<fleet::RemoteCluster*>& all) {
  std::vector<std::string> addresses;
  for (fleet::RemoteCluster* const region : all) {
    if (!region->Refresh().ok()) continue;
    const auto nodes = region->EndpointsOf(kMainDatabase);
    if (nodes.ok()) addresses.insert(addresses.end(), nodes->begin(), nodes->end());
  }
  if (addresses.empty()) return admin::RegionViews();
  absl::StatusOr<admin::RegionViews> views = admin::PollRegions(std::move(addresses));
  // A moment in which no node answers must not end a wait.
  return absl::IsUnavailable(views.status()) ? admin::RegionViews() : std::move(views);
}

// Lets the compute nodes run again, unless the operator has given the data up.
absl::Status ResumeUnemptied(fleet::RemoteCluster* region, int64_t lock) {
  const auto resume = [](fleet::Catalog* catalog) {
    for (fleet::DatabaseRecord& database : *catalog->mutable_databases()) {
      const bool is_stopped = database.state() == fleet::DatabaseRecord::REJOINING;
      if (is_stopped && !database.is_emptying()) database.set_state(fleet::DatabaseRecord::OPENING);
    }
    return absl::OkStatus();
  };
  return region->Update(resume, lock);
}

class RegionOfAgents final : public RejoiningRegion {
 public:
  // `region` is one of `regions`.
  RegionOfAgents(ReachedRegions regions, fleet::RemoteCluster* region,
                 std::unique_ptr<fleet::HeldLock> lock, PrimaryRegion primary, RejoinFlags flags)
      : regions_(std::move(regions)),
        region_(*region),
        lock_(std::move(lock)),
        primary_(std::move(primary)),
        flags_(std::move(flags)) {}

  const PrimaryRegion& primary() const override { return primary_; }

  absl::StatusOr<bool> BeginRound() override {
    RETURN_IF_ERROR(ChangeMain([](fleet::DatabaseRecord*) {}));  // reads the committed catalog
    return main().is_emptying();
  }

  absl::StatusOr<compute::RejoinPlan> Plan() override {
    return PlanRejoinOf(fleet::AddressesOf(StorageNodes()), primary_);
  }

  absl::Status StopComputeNodes() override {
    // The export would fail, and the nodes would have stopped for nothing.
    if (std::error_code error;
        !flags_.file.empty() && std::filesystem::exists(flags_.file, error)) {
      return absl::AlreadyExistsError(Text(flags_.file, " exists: name another file for --export"));
    }
    RETURN_IF_ERROR(Await([this] { return CheckMachines(/*needs_main_stopped=*/false); }));
    std::cerr << "stopping the compute nodes of " << flags_.region << "\n";
    RETURN_IF_ERROR(
        ChangeMain([](auto* main) { main->set_state(fleet::DatabaseRecord::REJOINING); }));
    return Await([this] { return CheckMachines(/*needs_main_stopped=*/true); });
  }

  absl::Status Export(VolumeEpoch /*epoch*/) override {
    std::cerr << "exporting the database of " << flags_.region << " to " << flags_.file << "\n";
    const StoredVolume stored{fleet::AddressesOf(StorageNodes())};
    return ExportFromStorage(stored, flags_.file, file::Existing::kKeep).status();
  }

  absl::Status EmptyStorage() override {
    if (!main().is_emptying()) {
      RETURN_IF_ERROR(ChangeMain([](auto* main) { main->set_is_emptying(true); }));
    }
    RETURN_IF_ERROR(Await([this] { return CheckMachines(/*needs_main_stopped=*/true); }));
    std::cerr << "emptying the storage nodes of " << flags_.region << "\n";
    const std::vector<ClusterServer> nodes = CopiesOf(StorageNodes());
    // An agent obeys only while its own catalog says so.
    RETURN_IF_ERROR(AwaitCatalogAtAgents(&region_, absl::Now() + kRejoinStepTimeout));
    for (const ClusterServer& node : nodes) {
      RETURN_IF_ERROR(RestartAtAgent(&region_, node, {kRejoinStepTimeout}, /*discards_main=*/true));
    }
    return absl::OkStatus();
  }

  void Abandon() override { ResumeUnemptied(&region_, lock_->id()).IgnoreError(); }

  absl::Status StartNodes() override {
    return main().is_emptying() ? Reopen() : ResumeUnemptied(&region_, lock_->id());
  }

  absl::StatusOr<admin::RegionViews> Observe() override { return ObserveRegions(regions_.all); }

 private:
  const fleet::DatabaseRecord& main() const {
    return *fleet::FindDatabase(region_.catalog(), kMainDatabase);
  }
  std::vector<fleet::PlacedServer> StorageNodes() const {
    return fleet::StorageNodesOf(region_.catalog(), region_.machines());
  }
  absl::Status Await(const std::function<absl::Status()>& check) {
    return region_.Await(absl::Now() + kRejoinStepTimeout, check, ReportWaits());
  }
  absl::Status ChangeMain(const std::function<void(fleet::DatabaseRecord*)>& change) {
    const auto apply = [&change](fleet::Catalog* catalog) {
      fleet::DatabaseRecord* const main = fleet::FindDatabase(catalog, kMainDatabase);
      if (main == nullptr) return fleet::NoSuchDatabase(kMainDatabase);
      change(main);
      return absl::OkStatus();
    };
    return region_.Update(apply, lock_->id());
  }

  // A machine that is left out would come back with the old segments, or with the old writer.
  absl::Status CheckMachines(bool needs_main_stopped) const {
    for (const fleet::MachineRecord& record : region_.catalog().machines()) {
      const fleet::MachineReport* const machine =
          fleet::ReportOf(region_.catalog(), region_.machines(), record.name());
      if (machine == nullptr || !fleet::IsLive(*machine)) {
        return absl::UnavailableError(
            Text(record.name(), " does not answer: start it, or run `sextant node remove`"));
      }
      const bool runs_main =
          machine->has_surplus_servers() ||
          std::ranges::count(machine->servers(), kMainDatabase, &fleet::ServerReport::database) > 0;
      if (needs_main_stopped && runs_main) {
        return absl::UnavailableError(Text("waiting for ", record.name(), " to stop its nodes"));
      }
    }
    for (const fleet::PlacedServer& node : StorageNodes()) {
      if (node.is_serving()) continue;
      return absl::UnavailableError(Text(node.server->name(), " does not serve"));
    }
    return absl::OkStatus();
  }

  // As in a new region, the mirror creates its copy on the founders.
  absl::Status Reopen() {
    const auto place = [this](fleet::Catalog* catalog) -> absl::Status {
      fleet::DatabaseRecord& main = *fleet::FindDatabase(catalog, kMainDatabase);
      if (!main.is_emptying()) return absl::OkStatus();
      main.clear_copysets();
      ASSIGN_OR_RETURN(const fleet::DatabaseRecord placed,
                       fleet::PlaceDatabase({kMainDatabase, VolumeId(main.volume())}, *catalog,
                                            region_.machines()));
      *main.mutable_founders() = placed.founders();
      main.set_is_emptying(false);
      main.set_state(fleet::DatabaseRecord::OPENING);
      return absl::OkStatus();
    };
    return Await([&] { return region_.Update(place, lock_->id()); });
  }

  const ReachedRegions regions_;
  fleet::RemoteCluster& region_;
  const std::unique_ptr<fleet::HeldLock> lock_;
  const PrimaryRegion primary_;
  const RejoinFlags flags_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<RejoiningRegion>> LockRegionOfAgents(fleet::RemoteCluster* known,
                                                                    const RejoinFlags& flags) {
  ReachedRegions regions = ReachAllRegions(known);
  fleet::RemoteCluster* region = known->catalog().region() == flags.region ? known : nullptr;
  if (const auto other = regions.others.find(flags.region); other != regions.others.end()) {
    RETURN_IF_ERROR(other->second.status());
    region = other->second->get();
  }
  if (region == nullptr) return NoSuchRegion(flags.region);
  ASSIGN_OR_RETURN(auto lock, fleet::HeldLock::Take(*region, "region rejoin"));
  // A writer that is busy or being replaced is missing from a single poll.
  absl::StatusOr<PrimaryRegion> primary;
  for (run::Poll poll(kFindPrimaryTimeout, absl::Milliseconds(200)); poll.Next();) {
    const absl::StatusOr<admin::RegionViews> views = ObserveRegions(regions.all);
    primary = views.ok() ? FindPrimaryRegion(*views, flags.region) : views.status();
    if (!absl::IsUnavailable(primary.status())) break;
  }
  if (!primary.ok()) {
    // An interrupted command may have stopped the only region that is left to promote.
    ResumeUnemptied(region, lock->id()).IgnoreError();
    return primary.status();
  }
  return std::make_unique<RegionOfAgents>(std::move(regions), region, std::move(lock), *primary,
                                          flags);
}

}  // namespace sextant::cli

// RejoiningRegion for a local region, and for one that is known only by --endpoints.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <iostream>
#include <memory>
#include <utility>

#include "absl/time/clock.h"
#include "cli/operations/backup/storage_export.h"
#include "cli/operations/cluster/cluster_start.h"
#include "cli/operations/regions/region_list.h"
#include "cli/operations/regions/region_rejoin.h"
#include "client/admin/compute_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "local-cluster/local_cluster.h"
#include "local-cluster/regions.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kRejoinStopGrace = absl::Seconds(10);
constexpr absl::Duration kRejoinStartTimeout = absl::Minutes(2);
constexpr char kRejoinLogLevel[] = "info";

// The file `rejoin` in the region's folder tells a repeated command which export is its own.
struct ExportNote {
  std::string file;
  uint64_t epoch = 0;  // of the segments that were exported
  bool is_done = false;
};

class RegionInFolder final : public RejoiningRegion {
 public:
  RegionInFolder(GlobalOptions world, RejoinFlags flags, PrimaryRegion primary,
                 LocalCluster cluster)
      : world_(std::move(world)),
        flags_(std::move(flags)),
        primary_(std::move(primary)),
        cluster_(std::move(cluster)) {}

  const PrimaryRegion& primary() const override { return primary_; }
  absl::StatusOr<bool> BeginRound() override {
    // A node that cannot start counts as silent.
    cluster_.Start(Nodes(/*compute=*/false), kRejoinLogLevel, kRejoinStartTimeout).IgnoreError();
    return false;
  }
  absl::StatusOr<compute::RejoinPlan> Plan() override {
    return PlanRejoinOf(cluster_.state().StorageAddresses(), primary_);
  }
  absl::Status StopComputeNodes() override {
    cluster_.Stop(Nodes(/*compute=*/true), kRejoinStopGrace);
    return absl::OkStatus();
  }
  absl::Status Export(VolumeEpoch epoch) override;
  absl::Status EmptyStorage() override;
  absl::Status StartNodes() override {
    return StartAll(&cluster_, kRejoinLogLevel, /*no_wait=*/true,
                    absl::Now() + kRejoinStartTimeout);
  }
  absl::StatusOr<admin::RegionViews> Observe() override;
  void Finish() override {
    std::error_code ignored;
    std::filesystem::remove(NotePath(), ignored);
  }

 private:
  std::vector<std::string> Nodes(bool compute) const {
    return NamesOfNodes(cluster_.state(), compute);
  }
  std::string NotePath() const { return cluster_.dir() + "/rejoin"; }

  const GlobalOptions world_;
  const RejoinFlags flags_;
  const PrimaryRegion primary_;
  LocalCluster cluster_;
};

absl::Status RegionInFolder::Export(VolumeEpoch epoch) {
  ExportNote note;
  std::ifstream(NotePath()) >> note.epoch >> note.is_done >> std::quoted(note.file);
  std::error_code ignored;
  const std::string file =
      std::filesystem::weakly_canonical(std::filesystem::absolute(flags_.file), ignored).string();
  const std::string folder = std::filesystem::weakly_canonical(cluster_.dir(), ignored).string();
  if (file.starts_with(folder + "/")) {
    return absl::InvalidArgumentError(
        Text("--export ", flags_.file,
             " is in the folder that will be emptied: name a file outside ", cluster_.dir()));
  }
  const bool is_own = note.file == file && epoch.value() <= note.epoch;
  if (!is_own && std::filesystem::exists(file)) {
    return absl::AlreadyExistsError(Text(flags_.file, " exists: name another file for --export"));
  }
  const auto write_note = [&](bool is_done) {
    std::ofstream out(NotePath());
    out << epoch << " " << is_done << " " << std::quoted(file) << std::endl;
    return out ? absl::OkStatus() : absl::PermissionDeniedError(Text("cannot write ", NotePath()));
  };
  if (!is_own || !note.is_done || !std::filesystem::exists(file)) {
    RETURN_IF_ERROR(write_note(false));
    std::cerr << "exporting the database of " << flags_.region << " to " << flags_.file << "\n";
    const StoredVolume stored{cluster_.state().StorageAddresses()};
    RETURN_IF_ERROR(ExportFromStorage(stored, file, file::Existing::kReplace).status());
    RETURN_IF_ERROR(write_note(true));
  }
  return absl::OkStatus();
}

absl::Status RegionInFolder::EmptyStorage() {
  std::cerr << "emptying the storage nodes of " << flags_.region << "\n";
  for (const NodeOutcome& outcome : cluster_.Stop(Nodes(/*compute=*/false), kRejoinStopGrace)) {
    if (!outcome.is_ok) return absl::UnavailableError(Text(outcome.node, ": ", outcome.did));
  }
  // A directory is renamed first, so that no node ever starts on half of one.
  const std::string discarded = cluster_.dir() + "/discarded";
  std::error_code error;
  for (const std::string& node : Nodes(/*compute=*/false)) {
    const std::string data = DataPath(cluster_.dir(), node);
    std::filesystem::remove_all(discarded, error);
    if (!error && std::filesystem::exists(data)) std::filesystem::rename(data, discarded, error);
    if (error) return CannotUse("empty", data, error);
  }
  std::filesystem::remove_all(discarded, error);
  if (error) return CannotUse("delete", discarded, error);
  return absl::OkStatus();
}

absl::StatusOr<admin::RegionViews> RegionInFolder::Observe() {
  ASSIGN_OR_RETURN(admin::RegionViews views, RegionsOf(world_));
  const NodeState& node = cluster_.state().writer();
  const admin::RegionView& view = views[flags_.region];
  if (view.mirrors() || view.is_replaced() || StateOf(node.process) != ProcessState::kStopped) {
    return views;
  }
  return absl::UnavailableError(Text(node.name, " of ", flags_.region,
                                     " has ended: repeat the command. The end of its log:\n",
                                     LogTail(cluster_.dir(), node.name)));
}

absl::Status RejoinByHand(const std::string& region) {
  return absl::FailedPreconditionError(
      Text("`region rejoin` cannot empty the storage nodes of a cluster that is named by "
           "--endpoints. In region ",
           region,
           ":\n  1. save its database: sextant volume export FILE.db --from-storage --endpoints "
           "ITS_COMPUTE_NODES\n"
           "  2. stop all compute nodes and storage nodes\n"
           "  3. empty the --data-dir of every storage node, spares included\n"
           "  4. start all nodes again, without --create-volume\n"
           "This command exits with 0 once the region follows"));
}

// Its processes are out of reach, so the operator has to take the steps.
class RegionAtEndpoints final : public RejoiningRegion {
 public:
  RegionAtEndpoints(std::string name, PrimaryRegion primary, admin::RegionViews views)
      : name_(std::move(name)), primary_(std::move(primary)), views_(std::move(views)) {}

  const PrimaryRegion& primary() const override { return primary_; }
  absl::StatusOr<bool> BeginRound() override { return false; }
  absl::StatusOr<compute::RejoinPlan> Plan() override {
    const admin::RegionView& view = views_[name_];
    if (FollowsPrimary(view, primary_)) return compute::RejoinPlan();
    if (!view.mirrors() || view.outdated_by != 0) return compute::RejoinPlan{.must_empty = true};
    return absl::UnavailableError(Text("region ", name_, " has not caught up yet"));
  }
  absl::Status StopComputeNodes() override { return RejoinByHand(name_); }
  absl::Status Export(VolumeEpoch /*epoch*/) override { return RejoinByHand(name_); }
  absl::Status EmptyStorage() override { return RejoinByHand(name_); }
  absl::Status StartNodes() override { return absl::OkStatus(); }
  absl::StatusOr<admin::RegionViews> Observe() override { return views_; }

 private:
  const std::string name_;
  const PrimaryRegion primary_;
  admin::RegionViews views_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<RejoiningRegion>> LockLocalRegion(const GlobalOptions& options,
                                                                 const RejoinFlags& flags) {
  GlobalOptions world = options;
  if (const auto own = LoadState(options.dir); options.endpoints.empty() && own.ok()) {
    if (own->region.empty())
      return absl::InvalidArgumentError(Text(options.dir, " has no regions"));
    world.dir = std::filesystem::canonical(options.dir).parent_path().string();
  }
  ASSIGN_OR_RETURN(const admin::RegionViews views, RegionsOf(world));
  if (!views.contains(flags.region)) return NoSuchRegion(flags.region);
  ASSIGN_OR_RETURN(const PrimaryRegion primary, FindPrimaryRegion(views, flags.region));
  if (!options.endpoints.empty()) {
    // Under load a follower is always a little behind, so it is asked after the primary.
    ASSIGN_OR_RETURN(admin::RegionViews later, RegionsOf(world));
    return std::make_unique<RegionAtEndpoints>(flags.region, primary, std::move(later));
  }
  ASSIGN_OR_RETURN(const std::vector<Region> regions, LoadRegions(world.dir));
  ASSIGN_OR_RETURN(LocalCluster cluster,
                   LocalCluster::Open(
                       std::ranges::find(regions, flags.region, &Region::name)->dir,
                       [](const std::string&) {}, admin::kControlTimeout));
  RETURN_IF_ERROR(cluster.EnsureOwnAddresses());
  RETURN_IF_ERROR(cluster.MarkVolumeCreated());
  return std::make_unique<RegionInFolder>(world, flags, primary, std::move(cluster));
}

}  // namespace sextant::cli

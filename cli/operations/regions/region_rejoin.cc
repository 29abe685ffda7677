// `sextant region rejoin`: makes a replaced region follow the primary region again.
//
// Each run decides from what the storage nodes hold, so an interrupted one can be repeated. Compute
// nodes are started only on segments that keep another region's log, or on none: a region that
// wrote must not get the chance to write again.
#include "cli/operations/regions/region_rejoin.h"

#include <grpcpp/channel.h>

#include <filesystem>
#include <fstream>
#include <iomanip>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/time/clock.h"
#include "cli/command/context.h"
#include "cli/operations/backup/storage_export.h"
#include "cli/operations/cluster/cluster_start.h"
#include "cli/operations/cluster/remote.h"
#include "cli/operations/regions/region_list.h"
#include "client/admin/compute_client.h"
#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/recovery/rejoin.h"
#include "common/rpc/flag_checks.h"
#include "common/rpc/node_connection.h"
#include "common/rpc/redo_wire.h"
#include "common/rpc/status.h"
#include "common/rpc/storage_wire.h"
#include "common/run/deadline.h"
#include "common/run/poll.h"
#include "local-cluster/local_cluster.h"
#include "local-cluster/regions.h"
#include "sextant/v1/redo.grpc.pb.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kRejoinPoll = absl::Milliseconds(100);
constexpr absl::Duration kRejoinStopGrace = absl::Seconds(10);
constexpr char kRejoinLogLevel[] = "info";

bool FollowsPrimary(const admin::RegionView& view, const PrimaryRegion& primary) {
  return view.mirrors() && view.status.mirror().trouble().empty() &&
         view.status.epoch() >= primary.claim.epoch.value() &&
         view.status.vdl() >= primary.claim.vdl.value();
}

// The file `rejoin` in the region's folder tells a repeated command which export is its own.
struct ExportNote {
  std::string file;
  uint64_t epoch = 0;  // of the segments that were exported
  bool is_done = false;
};

class Rejoin {
 public:
  Rejoin(GlobalOptions world, RejoinFlags flags, PrimaryRegion primary, LocalCluster cluster)
      : world_(std::move(world)),
        flags_(std::move(flags)),
        primary_(std::move(primary)),
        cluster_(std::move(cluster)) {}

  absl::StatusOr<Rejoined> Run();

 private:
  std::vector<std::string> Nodes(bool compute) const {
    return NamesOfNodes(cluster_.state(), compute);
  }
  std::string NotePath() const { return cluster_.dir() + "/rejoin"; }
  absl::StatusOr<compute::RejoinPlan> Plan() const {
    return PlanRejoinOf(cluster_.state().StorageAddresses(), primary_, flags_);
  }
  absl::Status Export(VolumeEpoch epoch);
  absl::Status EmptyStorage();
  absl::StatusOr<bool> AwaitFollowing() const;

  const GlobalOptions world_;
  const RejoinFlags flags_;
  const PrimaryRegion primary_;
  LocalCluster cluster_;
  Rejoined done_{.primary = primary_.name};
};

absl::Status Rejoin::Export(VolumeEpoch epoch) {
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
  done_.has_exported = true;
  return absl::OkStatus();
}

absl::Status Rejoin::EmptyStorage() {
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
  done_.has_emptied = true;
  return absl::OkStatus();
}

absl::StatusOr<bool> Rejoin::AwaitFollowing() const {
  return AwaitRegionFollowing(primary_, flags_, [this]() -> absl::StatusOr<admin::RegionViews> {
    ASSIGN_OR_RETURN(admin::RegionViews views, RegionsOf(world_));
    const NodeState& node = cluster_.state().writer();
    const admin::RegionView& view = views[flags_.region];
    if (view.mirrors() || view.is_replaced() || StateOf(node.process) != ProcessState::kStopped) {
      return views;
    }
    return absl::UnavailableError(Text(node.name, " of ", flags_.region,
                                       " has ended: repeat the command. The end of its log:\n",
                                       LogTail(cluster_.dir(), node.name)));
  });
}

// A follower that is ahead takes two rounds if it was stopped: its mirror finds that out first.
absl::StatusOr<Rejoined> Rejoin::Run() {
  constexpr int kRounds = 3;
  const absl::Duration timeout = absl::Minutes(2);  // for a process to start
  RETURN_IF_ERROR(cluster_.MarkVolumeCreated());
  for (int round = 0; round < kRounds && !done_.has_emptied; ++round) {
    // A node that cannot start counts as silent.
    cluster_.Start(Nodes(/*compute=*/false), kRejoinLogLevel, timeout).IgnoreError();
    ASSIGN_OR_RETURN(compute::RejoinPlan plan, Plan());
    if (plan.must_empty) {
      cluster_.Stop(Nodes(/*compute=*/true), kRejoinStopGrace);
      ASSIGN_OR_RETURN(plan, Plan());  // an outdated writer may have committed meanwhile
      if (!flags_.file.empty()) RETURN_IF_ERROR(Export(plan.epoch));
      RETURN_IF_ERROR(EmptyStorage());
    }
    RETURN_IF_ERROR(StartAll(&cluster_, kRejoinLogLevel, /*no_wait=*/true, absl::Now() + timeout));
    ASSIGN_OR_RETURN(const bool follows, AwaitFollowing());
    if (!follows) continue;
    std::error_code ignored;
    std::filesystem::remove(NotePath(), ignored);
    return done_;
  }
  return absl::UnavailableError(
      Text("region ", flags_.region, " was replaced again meanwhile: repeat the command"));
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

absl::StatusOr<Rejoined> RejoinWithoutAgents(const GlobalOptions& options,
                                             const RejoinFlags& flags) {
  GlobalOptions world = options;
  if (const auto own = LoadState(options.dir); options.endpoints.empty() && own.ok()) {
    if (own->region.empty())
      return absl::InvalidArgumentError(Text(options.dir, " has no regions"));
    world.dir = std::filesystem::canonical(options.dir).parent_path().string();
  }
  ASSIGN_OR_RETURN(const admin::RegionViews views, RegionsOf(world));
  if (!views.contains(flags.region)) {
    return absl::InvalidArgumentError(
        Text("no region '", flags.region, "': `sextant region list` shows the regions"));
  }
  ASSIGN_OR_RETURN(const PrimaryRegion primary, FindPrimaryRegion(views, flags.region));
  if (options.endpoints.empty()) {
    ASSIGN_OR_RETURN(const std::vector<Region> regions, LoadRegions(world.dir));
    ASSIGN_OR_RETURN(LocalCluster cluster,
                     LocalCluster::Open(
                         std::ranges::find(regions, flags.region, &Region::name)->dir,
                         [](const std::string&) {}, admin::kControlTimeout));
    RETURN_IF_ERROR(cluster.EnsureOwnAddresses());
    return Rejoin(world, flags, primary, std::move(cluster)).Run();
  }
  // Under load a follower is always a little behind, so it is asked after the primary.
  ASSIGN_OR_RETURN(admin::RegionViews later, RegionsOf(world));
  const admin::RegionView& view = later[flags.region];
  if (view.mirrors() && view.outdated_by == 0 && !FollowsPrimary(view, primary)) {
    return absl::UnavailableError(Text("region ", flags.region, " has not caught up yet"));
  }
  if (!FollowsPrimary(view, primary)) return RejoinByHand(flags.region);
  return Rejoined{.primary = primary.name};
}

absl::Status RejoinAndTell(GlobalOptions options, const RejoinFlags& flags) {
  RETURN_IF_ERROR(FindRemoteCluster(&options));
  ASSIGN_OR_RETURN(const Rejoined done, options.remote != nullptr
                                            ? RejoinUnderAgents(options.remote.get(), flags)
                                            : RejoinWithoutAgents(options, flags));
  if (options.json()) {
    PrintJson({{"region", flags.region},
               {"follows", done.primary},
               {"emptied", done.has_emptied},
               {"exported", done.has_exported ? nlohmann::ordered_json(flags.file) : nullptr}});
    return absl::OkStatus();
  }
  std::cout << "region " << flags.region << " follows " << done.primary << "\n";
  if (done.has_exported) {
    std::cout << "its former database is in " << flags.file << "\n";
  } else if (!flags.file.empty() && done.has_emptied) {
    std::cout << "an earlier run had begun to empty it, so this one exported nothing\n";
  } else if (!flags.file.empty()) {
    std::cout << "this run had no data to discard, and exported nothing\n";
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<PrimaryRegion> FindPrimaryRegion(const admin::RegionViews& views,
                                                const std::string& of) {
  for (const auto& [name, view] : views) {
    if (!view.writes()) continue;
    if (name == of) {
      return absl::FailedPreconditionError(
          Text("region ", of,
               " is the primary: run `sextant region promote` to make another region the primary"));
    }
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + admin::kControlTimeout));
    v1::VolumeClaim answer;
    const auto stub = v1::RedoService::NewStub(rpc::ChannelToNode(view.address));
    RETURN_IF_ERROR(rpc::FromGrpc(stub->GetClaim(&context, {}, &answer), view.address));
    ASSIGN_OR_RETURN(protocol::VolumeClaim claim, rpc::FromProto(answer));
    return PrimaryRegion{name, std::move(claim)};
  }
  return absl::UnavailableError(
      Text("there is no primary region for ", of, " to follow, and nothing was changed. Start the ",
           "primary region; if it is lost, run `sextant region promote REGION --force`"));
}

absl::StatusOr<compute::RejoinPlan> PlanRejoinOf(const std::vector<std::string>& storage_nodes,
                                                 const PrimaryRegion& primary,
                                                 const RejoinFlags& flags) {
  const auto answers = admin::AskStorageNodes(storage_nodes, admin::kControlTimeout);
  std::vector<protocol::NodeStatus> nodes;
  for (const auto& answer : answers) {
    if (!answer.ok()) continue;
    ASSIGN_OR_RETURN(protocol::NodeStatus node, rpc::FromProto(*answer));
    nodes.push_back(std::move(node));
  }
  const compute::RejoinPlan plan =
      compute::PlanRejoin(nodes, answers.size() - nodes.size(), primary.claim);
  if (!plan.loses_commits || flags.discards || !flags.file.empty()) return plan;
  return absl::FailedPreconditionError(
      Text("region ", flags.region, " may have commits that ", primary.name,
           " lacks, and rejoining destroys them. Add --export FILE.db to save its database first, "
           "or --discard"));
}

absl::StatusOr<bool> AwaitRegionFollowing(
    const PrimaryRegion& primary, const RejoinFlags& flags,
    const std::function<absl::StatusOr<admin::RegionViews>()>& observe) {
  std::string seen;
  run::Deadline tell_at = absl::Now();
  for (run::Poll poll(absl::Milliseconds(flags.timeout_ms), kRejoinPoll); poll.Next();) {
    ASSIGN_OR_RETURN(admin::RegionViews views, observe());
    const admin::RegionView& view = views[flags.region];
    if (FollowsPrimary(view, primary)) return true;
    if (view.is_replaced()) return false;
    const std::string& trouble = view.status.mirror().trouble();
    seen = Text(admin::DoesWhat(view), ", at lsn ", view.status.vdl(), " of ", primary.claim.vdl,
                trouble.empty() ? "" : ": ", trouble);
    if (absl::Now() < tell_at) continue;
    tell_at = absl::Now() + absl::Seconds(5);
    std::cerr << "waiting for " << flags.region << " (" << seen << ")\n";
  }
  return absl::UnavailableError(Text("region ", flags.region, " does not follow yet (", seen,
                                     "). It keeps retrying; repeat the command to wait for it"));
}

void AddRejoinVerb(args::Command* noun, Cli* cli) {
  const auto flags = std::make_shared<RejoinFlags>();
  args::Command* const verb =
      AddVerb(noun, cli, "rejoin",
              "Makes a region that a forced promotion has replaced follow the primary again.",
              Target::kCluster, RejoinAndTell, flags);
  // The region's compute nodes may be stopped.
  verb->preparse_callback([cli](size_t /*arguments*/) { cli->finds_cluster = false; });
  verb->add_option("region", flags->region, "The region to rejoin.")->required();
  args::Option* const file =
      verb->add_option("--export", flags->file, "Saves the region's database in this file first.")
          ->type_name("FILE.db");
  verb->add_flag("--discard", flags->discards, "Destroys commits that only this region has.")
      ->excludes(file);
  rpc::AddNumber(verb, "--timeout-ms", &flags->timeout_ms,
                 "Waits at most this long for the region to copy the volume.", rpc::kAboveZero);
  verb->footer(
      "It stops the region's nodes, empties its storage nodes and starts them again. It can be "
      "repeated if it was interrupted.");
}

}  // namespace sextant::cli

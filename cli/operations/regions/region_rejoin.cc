// See region_rejoin.h.
#include "cli/operations/regions/region_rejoin.h"

#include <grpcpp/channel.h>

#include <iostream>
#include <utility>

#include "absl/time/clock.h"
#include "client/admin/compute_client.h"
#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/node_connection.h"
#include "common/rpc/redo_wire.h"
#include "common/rpc/status.h"
#include "common/rpc/storage_wire.h"
#include "common/run/deadline.h"
#include "common/run/poll.h"
#include "sextant/v1/redo.grpc.pb.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kRejoinPoll = absl::Milliseconds(100);
// A follower that is ahead takes two rounds if it was stopped: its mirror finds that out first.
constexpr int kRejoinRounds = 3;

absl::StatusOr<compute::RejoinPlan> PlanWithConsent(RejoiningRegion& region,
                                                    const RejoinFlags& flags) {
  ASSIGN_OR_RETURN(const compute::RejoinPlan plan, region.Plan());
  if (!plan.loses_commits || flags.discards || !flags.file.empty()) return plan;
  return absl::FailedPreconditionError(
      Text("region ", flags.region, " may have commits that ", region.primary().name,
           " lacks, and rejoining destroys them. Add --export FILE.db to save its database first, "
           "or --discard"));
}

// Afterwards the region has segments that can follow, or none.
absl::Status EmptyRegionIfNeeded(RejoiningRegion& region, const RejoinFlags& flags,
                                 Rejoined* done) {
  ASSIGN_OR_RETURN(const bool is_given_up, region.BeginRound());
  if (!is_given_up) {
    ASSIGN_OR_RETURN(compute::RejoinPlan plan, PlanWithConsent(region, flags));
    if (!plan.must_empty) return absl::OkStatus();
    RETURN_IF_ERROR(region.StopComputeNodes());
    // An outdated writer may have committed meanwhile.
    ASSIGN_OR_RETURN(plan, PlanWithConsent(region, flags));
    if (!flags.file.empty()) {
      RETURN_IF_ERROR(region.Export(plan.epoch));
      done->has_exported = true;
    }
  }
  RETURN_IF_ERROR(region.EmptyStorage());
  done->has_emptied = true;
  return absl::OkStatus();
}

// False: the region's mirror has found that it is replaced.
absl::StatusOr<bool> AwaitRegionFollowing(RejoiningRegion& region, const RejoinFlags& flags) {
  const PrimaryRegion& primary = region.primary();
  std::string seen;
  run::Deadline tell_at = absl::Now();
  for (run::Poll poll(absl::Milliseconds(flags.timeout_ms), kRejoinPoll); poll.Next();) {
    ASSIGN_OR_RETURN(admin::RegionViews views, region.Observe());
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

}  // namespace

absl::StatusOr<Rejoined> RejoinRegion(Cluster& cluster, const RejoinFlags& flags) {
  ASSIGN_OR_RETURN(const std::unique_ptr<RejoiningRegion> region, cluster.LockRegion(flags));
  Rejoined done{.primary = region->primary().name};
  for (int round = 0; round < kRejoinRounds && !done.has_emptied; ++round) {
    if (const absl::Status ready = EmptyRegionIfNeeded(*region, flags, &done); !ready.ok()) {
      region->Abandon();
      return ready;
    }
    RETURN_IF_ERROR(region->StartNodes());
    ASSIGN_OR_RETURN(const bool follows, AwaitRegionFollowing(*region, flags));
    if (!follows) continue;
    region->Finish();
    return done;
  }
  return absl::UnavailableError(
      Text("region ", flags.region, " was replaced again meanwhile: repeat the command"));
}

absl::Status NoSuchRegion(const std::string& name) {
  return absl::InvalidArgumentError(
      Text("no region '", name, "': `sextant region list` shows the regions"));
}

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

bool FollowsPrimary(const admin::RegionView& view, const PrimaryRegion& primary) {
  return view.mirrors() && view.status.mirror().trouble().empty() &&
         view.status.epoch() >= primary.claim.epoch.value() &&
         view.status.vdl() >= primary.claim.vdl.value();
}

absl::StatusOr<compute::RejoinPlan> PlanRejoinOf(const std::vector<std::string>& storage_nodes,
                                                 const PrimaryRegion& primary) {
  const auto answers = admin::AskStorageNodes(storage_nodes, admin::kControlTimeout);
  std::vector<protocol::NodeStatus> nodes;
  for (const auto& answer : answers) {
    if (!answer.ok()) continue;
    ASSIGN_OR_RETURN(protocol::NodeStatus node, rpc::FromProto(*answer));
    nodes.push_back(std::move(node));
  }
  return compute::PlanRejoin(nodes, answers.size() - nodes.size(), primary.claim);
}

}  // namespace sextant::cli

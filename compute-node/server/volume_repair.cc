// See volume_repair.h.
#include "compute-node/server/volume_repair.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/recovery/repair_plan.h"
#include "common/rpc/status_wire.h"
#include "common/rpc/storage_wire.h"
#include "common/run/outcome.h"

namespace sextant::server {
namespace {

using compute::NodeNames;
using RepairResponse = v1::RepairVolumeResponse;

constexpr absl::Duration kSurveyTimeout = absl::Seconds(3);
constexpr size_t kGroupsAtOnce = 32;

// Both the storage nodes and the writer must say so. A replacement that the operator holds may
// stay.
bool HasSixCopies(const compute::GroupCopies& group, const v1::PgProgress& progress) {
  const auto is_rebuilding = [](const auto& segment) { return segment.second.rebuild.has_value(); };
  const auto is_streaming = [](const auto& member) {
    return rpc::StateOf(member) == MemberState::kStreaming;
  };
  return group.CountWhole() == quorum::kMembers &&
         std::ranges::none_of(group.segments, is_rebuilding) && progress.is_in_effect() &&
         std::ranges::all_of(progress.members(), is_streaming) &&
         std::ranges::all_of(progress.changes(), &v1::ChangeProgress::is_held);
}

size_t CountFinished(const compute::Survey& survey, const v1::ComputeStatus& own) {
  if (!rpc::IsOpenAs(own, RoleKind::kWriter)) return 0;
  return static_cast<size_t>(std::ranges::count_if(own.pgs(), [&](const v1::PgProgress& pg) {
    return pg.pg() < survey.groups.size() && HasSixCopies(survey.groups[pg.pg()], pg);
  }));
}

RepairResponse::State RepairStateOf(const compute::Survey& survey, const v1::ComputeStatus& own) {
  if (!survey.CheckReadQuorum().ok()) return RepairResponse::NO_READ_QUORUM;
  if (!survey.HasWriteQuorum()) return RepairResponse::NO_WRITE_QUORUM;
  return CountFinished(survey, own) == survey.groups.size() ? RepairResponse::WHOLE
                                                            : RepairResponse::DEGRADED;
}

// ", 12 MiB of pages copied", over the segments that are being rebuilt now.
std::string DescribeCopying(const compute::NodeAnswers& answers) {
  uint64_t bytes = 0;
  for (const auto& [node, status] : answers) {
    for (const protocol::SegmentStatus& segment : status.segments) {
      if (segment.rebuild) bytes += segment.rebuild->bytes_copied;
    }
  }
  return bytes >> 20 == 0 ? "" : Text(", ", bytes >> 20, " MiB of pages copied");
}

// The consent is spent once the volume has taken later commits.
bool IsLossAccepted(const v1::RepairVolumeRequest& request, const compute::Survey& survey) {
  for (const compute::GroupCopies& group : survey.groups) {
    for (const auto& [slot, segment] : group.segments) {
      if (segment.known_vdl > Lsn(request.accept_loss_after())) return false;
    }
  }
  return request.has_accept_loss_after();
}

absl::Status CheckDeclared(const NodeNames& needed, const NodeNames& lost) {
  NodeNames undeclared;
  std::ranges::set_difference(needed, lost, std::inserter(undeclared, undeclared.end()));
  if (undeclared.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Text("these storage nodes are not declared lost, but do not answer or lack a segment: ",
           compute::JoinNames(undeclared), "; start them with their data, or add them to --lost"));
}

}  // namespace

VolumeRepair::VolumeRepair(const ComputeFlags& flags, const NodeDirectory* nodes, NodeControl* node,
                           Reopen reopen)
    : flags_(flags), nodes_(*nodes), node_(*node), reopen_(std::move(reopen)) {}

// A member may be lost that this node no longer has in its list.
absl::Status VolumeRepair::CheckNames(const NodeNames& lost, const Findings& found) {
  NodeNames known = found.silent;
  for (const auto& [node, status] : found.answers) known.insert(node);
  for (const compute::GroupCopies& group : found.survey.groups) {
    for (const volume::Member& member : group.membership.members) known.insert(member.node);
  }
  known.erase("");
  for (const std::string& node : lost) {
    if (known.contains(node)) continue;
    return absl::InvalidArgumentError(
        Text("no storage node is called '", node, "': there are ", compute::JoinNames(known)));
  }
  return absl::OkStatus();
}

absl::StatusOr<VolumeRepair::Findings> VolumeRepair::Inspect() {
  const std::vector<StorageNodeAddress> nodes = nodes_.Get()->storage_nodes;
  if (nodes.empty()) return absl::FailedPreconditionError("this node has no volume");
  Findings found;
  node_.FillStatus(&found.own, rpc::kAllPgs);
  std::vector<std::string> addresses;
  for (const StorageNodeAddress& node : nodes) addresses.push_back(node.address);
  // By new connections: one that waits to reconnect would hide a node that has returned.
  const auto replies = admin::AskStorageNodesOf(flags_.volume.id, addresses, kSurveyTimeout);
  for (size_t i = 0; i < replies.size(); ++i) {
    const std::string& name = nodes[i].member.node;
    absl::StatusOr<protocol::NodeStatus> status =
        replies[i].ok() ? rpc::FromProto(*replies[i]) : replies[i].status();
    if (status.ok() && status->node == name) {
      std::erase_if(status->segments, [this](const protocol::SegmentStatus& segment) {
        return flags_.volume.is_pinned && segment.segment.volume != flags_.volume.id;
      });
      found.answers[name] = *std::move(status);
    } else {
      found.silent.insert(name);
    }
  }
  absl::StatusOr<compute::Survey> survey = compute::SurveyVolume(found.answers);
  if (!survey.ok()) return absl::FailedPreconditionError(survey.status().message());
  found.survey = *std::move(survey);
  return found;
}

absl::Status VolumeRepair::Step(const v1::RepairVolumeRequest& request, RepairResponse* response) {
  const NodeNames lost(request.lost().begin(), request.lost().end());
  ASSIGN_OR_RETURN(const Findings found, Inspect());
  const bool is_last_resort = IsLossAccepted(request, found.survey);
  RETURN_IF_ERROR(CheckNames(lost, found));
  const compute::Survey& survey = found.survey;
  const absl::Status repairable = compute::CheckRepairable(survey, found.answers, is_last_resort);
  if (survey.is_mirror) return repairable;
  const NodeNames needed = compute::NodesToDeclare(survey, found.silent);
  response->set_state(RepairStateOf(survey, found.own));
  response->set_is_open(rpc::IsOpenAs(found.own, RoleKind::kWriter));
  std::vector<uint32_t> groups(quorum::kMembers + 1);
  for (const compute::GroupCopies& group : survey.groups) ++groups[group.CountWhole()];
  response->mutable_groups_by_copies()->Add(groups.begin(), groups.end());
  for (const std::string& node : needed) {
    found.answers.contains(node) ? response->add_empty(node) : response->add_silent(node);
  }
  const absl::Status obstacle =
      repairable.ok() ? compute::CheckPlaces(survey, found.answers) : repairable;
  response->set_obstacle(std::string(obstacle.message()));
  const bool only_reports = lost.empty() && !is_last_resort;
  if (only_reports || response->state() == RepairResponse::WHOLE) return absl::OkStatus();

  RETURN_IF_ERROR(repairable);
  RETURN_IF_ERROR(CheckDeclared(needed, lost));
  if (survey.HasWriteQuorum() && response->is_open()) return Replace(found, lost, response);
  if (survey.HasWriteQuorum() && rpc::PhaseOf(found.own) == NodePhase::kFollowing) {
    return absl::UnavailableError("another compute node is the writer: ask it");
  }
  RepairOrder order{.lost = lost};
  if (is_last_resort) order.accepts_loss_after = Lsn(request.accept_loss_after());
  const bool is_new = reopen_(order, VolumeEpoch(found.own.epoch()));
  const bool is_recovering = !is_new && rpc::RoleOf(found.own) == RoleKind::kWriter &&
                             rpc::PhaseOf(found.own) == NodePhase::kRecovering;
  response->set_progress(Text(is_recovering ? found.own.detail() : "starting a recovery",
                              DescribeCopying(found.answers)));
  return absl::OkStatus();
}

absl::Status VolumeRepair::Replace(const Findings& found, const NodeNames& lost,
                                   RepairResponse* response) {
  std::vector<compute::Replacement> steps =
      compute::NextReplacements(found.survey, found.answers, lost, kGroupsAtOnce);
  bool is_changing = false;
  for (const v1::PgProgress& pg : found.own.pgs()) {
    for (const v1::ChangeProgress& change : pg.changes()) {
      is_changing |= !change.is_held();
      // Repeating the request without the hold releases it.
      if (!change.is_held() || !lost.contains(change.from())) continue;
      steps.push_back({PgId(pg.pg()), change.from(), change.to()});
    }
  }
  if (steps.empty() && !is_changing && !response->obstacle().empty()) {
    return absl::FailedPreconditionError(
        Text("the volume is open for writing, but ", response->obstacle()));
  }
  std::vector<run::Outcome<absl::Status>> outcomes(steps.size());
  for (size_t i = 0; i < steps.size(); ++i) {
    const auto done = [outcome = outcomes[i]](absl::Status status) {
      outcome.Set(std::move(status));
    };
    v1::ReplaceSegmentRequest replace;
    replace.set_pg(steps[i].pg.value());
    replace.set_from(steps[i].from);
    replace.set_to(steps[i].to);
    v1::UndoReplaceRequest undo;
    undo.set_pg(replace.pg());
    undo.set_from(replace.from());
    steps[i].to.empty() ? done(node_.UndoReplace(undo)) : node_.ReplaceSegment(replace, done);
  }
  // A step that is refused now, mostly because the one before is not over, is requested again.
  std::string refusal;
  size_t refusals = 0;
  for (const run::Outcome<absl::Status>& outcome : outcomes) {
    const absl::Status status = outcome.Take();
    if (status.ok()) continue;
    ++refusals;
    refusal = Text("; ", View(status.message()));
  }
  response->set_progress(Text("open for writing; ", CountFinished(found.survey, found.own), " of ",
                              found.survey.groups.size(), " protection groups have six copies",
                              DescribeCopying(found.answers),
                              refusals == steps.size() && !is_changing ? refusal : ""));
  return absl::OkStatus();
}

}  // namespace sextant::server

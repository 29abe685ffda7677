// See membership_changes.h.
#include "compute-node/volume/membership_changes.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/clock.h"
#include "common/rpc/logging.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

// The number of checks in the time after which a node is replaced.
constexpr int kChecksUntilReplacement = 20;
// Bounds of the pause between two checks. While members change, the next group must not wait long.
constexpr absl::Duration kMinCheckPause = absl::Milliseconds(100);
constexpr absl::Duration kMaxBusyCheckPause = absl::Seconds(1);
constexpr absl::Duration kMaxCheckPause = absl::Seconds(30);

}  // namespace

MembershipChanges::MembershipChanges(WriterState* state, StorageStreams* streams,
                                     run::TimerQueue* timers)
    : state_(*state),
      streams_(*streams),
      timers_(*timers),
      stand_ins_(state->options().replace_after, state->options().replace_lost_after,
                 state->options().picks_spares) {}

void MembershipChanges::ReplaceSegment(PgId pg, const std::string& from, const std::string& to,
                                       bool hold, std::function<void(absl::Status)> done,
                                       std::optional<MembershipEpoch> expected) {
  if (absl::Status open = state_.CheckOpen(); !open.ok()) return done(std::move(open));
  const std::optional<NodeIndex> node = streams_.NodeNamed(to);
  WriterState::Lock lock = state_.lock();
  const bool is_listed = node && streams_.IsListed(*node);
  lock.unlock();
  if (!is_listed) {
    return done(absl::NotFoundError(Text("no storage node ", to,
                                         ": the compute node knows only those given with "
                                         "--storage-node and --spare-node, or in its fleet file")));
  }
  streams_.Expect(*node);
  const auto answered = [this, pg, from, to, hold, expected, done = std::move(done)](
                            const absl::StatusOr<protocol::NodeStatus>& reply) {
    if (!reply.ok()) return done(reply.status());
    if (reply->node != to) {
      return done(absl::InvalidArgumentError(Text("storage node ", to, " identifies itself as ",
                                                  reply->node, ": correct its --node")));
    }
    done(BeginReplacement(pg, from, *reply, hold, expected));
  };
  streams_.peer(*node).GetGroupStatus(pg, kStorageCallTimeout, answered);
}

absl::Status MembershipChanges::BeginReplacement(PgId pg, const std::string& from,
                                                 const protocol::NodeStatus& to, bool hold,
                                                 std::optional<MembershipEpoch> expected) {
  WriterState::Lock lock = state_.lock();
  if (state_.is_shut_down()) return ShuttingDownError();
  if (pg == PgId(0)) RETURN_IF_ERROR(CheckCopiesAreRecorded());
  absl::Status status = state_.writer().ReplaceMember(pg, from, to, hold, expected);
  state_.FinishStep(std::move(lock));
  if (status.ok()) {
    spdlog::info("segment is being replaced{}", rpc::Fields("pg", pg, "from", from, "to", to.node));
  }
  return status;
}

absl::Status MembershipChanges::UndoReplacement(PgId pg, const std::string& from,
                                                std::optional<MembershipEpoch> expected) {
  RETURN_IF_ERROR(state_.CheckOpen());
  WriterState::Lock lock = state_.lock();
  if (state_.is_shut_down()) return ShuttingDownError();
  absl::Status status = state_.writer().UndoReplacement(pg, from, expected);
  state_.FinishStep(std::move(lock));
  if (status.ok()) {
    spdlog::info("a replacement is undone on request{}", rpc::Fields("pg", pg, "from", from));
  }
  return status;
}

void MembershipChanges::NoteRecordedCopies(std::vector<uint64_t> ids) {
  const WriterState::Lock lock = state_.lock();
  recorded_copies_ = std::move(ids);
}

absl::Status MembershipChanges::CheckCopiesAreRecorded() const {
  if (!recorded_copies_) return absl::OkStatus();
  for (const uint64_t id : streams_.MemberCopyIds()) {
    if (id == 0 || std::ranges::count(*recorded_copies_, id) > 0) continue;
    return absl::UnavailableError(
        "a member of pg 0 runs on a copied data directory, which the writer has not recorded for "
        "the archive yet: ask again");
  }
  return absl::OkStatus();
}

// --- automatic replacement

StandIns::Absences MembershipChanges::absences() const {
  const WriterState::Lock lock = state_.lock();
  return stand_ins_.absences();
}

void MembershipChanges::ResumeAbsences(const StandIns::Absences& absences) {
  const WriterState::Lock lock = state_.lock();
  stand_ins_.Resume(absences);
}

void MembershipChanges::Start() {
  if (state_.options().replace_after > absl::ZeroDuration()) CheckNodes();
}

void MembershipChanges::CheckNodes() {
  const Plan plan = PlanReplacements();
  for (const StandIns::Step& step : plan.steps) CarryOut(step);
  const absl::Duration pause =
      std::clamp(state_.options().replace_after / kChecksUntilReplacement, kMinCheckPause,
                 plan.is_busy ? kMaxBusyCheckPause : kMaxCheckPause);
  timers_.After(pause, [this] { CheckNodes(); });
}

MembershipChanges::Plan MembershipChanges::PlanReplacements() {
  const WriterState::Lock lock = state_.lock();
  if (state_.is_shut_down()) return {};
  if (state_.phase() != VolumePhase::kOpen) return {.is_busy = !state_.has_writer()};
  const Instant now = rpc::SteadyNow();
  // Until the nodes have said what they hold, one without its segments would look healthy.
  if (!stand_ins_.absences().empty() && state_.is_mirror() &&
      now < state_.opened_at() + state_.options().writer.retry_interval) {
    return {.is_busy = true};
  }
  std::vector<StandIns::Node> nodes;
  for (NodeIndex node(0); node.value() < streams_.size(); node = node.Next()) {
    nodes.push_back({.member = streams_.MemberAt(node),
                     .is_up = streams_.IsUp(node),
                     .is_listed = streams_.IsListed(node)});
  }
  std::set<std::string> unknown;  // members without an address, which count as down
  Plan plan;
  const Writer& writer = state_.writer();
  const Members& members = writer.members();
  std::vector<quorum::SlotSet> healthy;  // by PG
  for (const volume::Membership& group : writer.memberships()) {
    const PgId pg(static_cast<uint32_t>(healthy.size()));
    quorum::SlotSet& slots = healthy.emplace_back();
    for (const quorum::Slot slot : group.ActiveSlots()) {
      if (!members.IsAway({pg, slot}) && members.IsTrusted({pg, slot})) slots.Insert(slot);
      const volume::Member& member = group.members[slot];
      if (!streams_.NodeNamed(member.node) && unknown.insert(member.node).second) {
        nodes.push_back({member});
      }
      const bool is_lost = members.IsLost({pg, slot});
      if (!is_lost && !members.NeedsOtherNode({pg, slot})) continue;
      const std::optional<NodeIndex> node = streams_.NodeOf({pg, slot});
      if (node && is_lost) nodes[node->value()].lost.insert(pg);
      if (node && !is_lost) nodes[node->value()].is_up = false;
    }
    plan.is_busy |= stand_ins_.CountChanges(group) > 0;
  }
  plan.steps = stand_ins_.Look(now, nodes, writer.memberships(), healthy);
  plan.is_busy |= std::exchange(last_steps_, plan.steps) != plan.steps;
  return plan;
}

void MembershipChanges::CarryOut(const StandIns::Step& step) {
  const auto log_failure = [step](const absl::Status& status) {
    if (status.ok()) return;
    spdlog::warn("a storage node cannot be replaced yet{}",
                 rpc::Fields("pg", step.pg, "from", step.from, "to", step.to, "error", status));
  };
  if (step.to.empty()) {
    spdlog::info("a storage node returned before its spare was ready, and remains a member{}",
                 rpc::Fields("pg", step.pg, "storage_node", step.from));
    return log_failure(UndoReplacement(step.pg, step.from));
  }
  if (step.to == step.from) {
    spdlog::warn("a storage node has lost its segment, and gets a new one{}",
                 rpc::Fields("pg", step.pg, "storage_node", step.from));
  } else {
    spdlog::warn("a storage node still makes no progress; replacing it with a spare{}",
                 rpc::Fields("pg", step.pg, "from", step.from, "to", step.to, "after",
                             absl::FormatDuration(state_.options().replace_after)));
  }
  ReplaceSegment(step.pg, step.from, step.to, /*hold=*/false, log_failure);
}

}  // namespace sextant::compute

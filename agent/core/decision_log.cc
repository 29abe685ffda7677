// See decision_log.h.
#include "agent/core/decision_log.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"

namespace sextant::fleet {
namespace {

constexpr absl::Duration kDecisionMemory = absl::Minutes(1);
// Of each kind. Every exchange between agents carries them.
constexpr size_t kMostDecisions = 16;

// Null: the group is not observed.
const placement::Members* ObservedMembers(const FleetView& view, SegmentId segment) {
  const auto volume = std::ranges::find(view.fleet.volumes, segment.volume, &placement::Volume::id);
  if (volume == view.fleet.volumes.end() || segment.pg.value() >= volume->groups.size()) {
    return nullptr;
  }
  const std::optional<placement::Members>& members = volume->groups[segment.pg.value()].members;
  return members.has_value() ? &*members : nullptr;
}

std::string ReasonToBegin(const FleetView& view, const placement::Move& move) {
  if (move.cause != placement::Cause::kRepair) return NameOf(move.cause);
  const placement::Members* const members = ObservedMembers(view, move.segment);
  const bool is_lost = members != nullptr && std::ranges::count(members->lost, move.from) > 0;
  return is_lost ? "its node has lost it" : "it is silent or damaged";
}

}  // namespace

std::string ReasonFor(const FleetView& view, const placement::Move& move) {
  switch (move.failure) {
    case placement::Failure::kTargetSilent:
      return "the new node does not answer, or its copy makes no progress";
    case placement::Failure::kNoSpace:
      return "the new node lacks the free space";
    case placement::Failure::kHoldsUpCommits:
      return "two other members are missing, and commits would wait for the copy";
    case placement::Failure::kUnwanted:
      return "the group is no longer to lie on the new node";
    case placement::Failure::kNone:
      break;
  }
  return ReasonToBegin(view, move);
}

void DecisionLog::Requested(const FleetView& view, const placement::Move& move, Instant now) {
  const std::string &from = view.NameOf(move.from), &to = view.NameOf(move.to);
  const std::string reason = ReasonFor(view, move);
  if (move.failure != placement::Failure::kNone) {
    const MoveName name{move.segment, from, to};
    std::erase(under_way_, name);
    AddUndone(view, name, reason, now);
  } else if (move.cause == placement::Cause::kRepair && repairs_.size() < kMostDecisions) {
    const std::string text = Text(
        "the segment of group ", move.segment.pg, " of ", view.NameOf(move.segment.volume), " on ",
        from, from == to ? " is being rebuilt" : " is being replaced on " + to, ": ", reason);
    repairs_.try_emplace({move.segment.volume, from, reason}, Entry{text, now});
  }
}

void DecisionLog::Observed(const FleetView& view, const std::vector<placement::Move>& under_way,
                           Instant now) {
  const std::vector<MoveName> before = std::exchange(under_way_, {});
  for (const placement::Move& move : under_way) {
    under_way_.emplace_back(move.segment, view.NameOf(move.from), view.NameOf(move.to));
  }
  std::ranges::sort(under_way_);
  for (const MoveName& move : before) {
    const auto& [segment, from, to] = move;
    const placement::Members* const members = ObservedMembers(view, segment);
    const std::optional<placement::NodeId> node = view.fleet.Find(to);
    if (members == nullptr || !node.has_value() || members->IsCandidate(*node)) continue;
    if (members->nodes.Contains(*node) && std::ranges::count(members->lost, *node) == 0) continue;
    AddUndone(view, move, "its writer or an operator has decided so, as the writer's log says",
              now);
  }
}

std::vector<std::string> DecisionLog::Recent(Instant now) {
  std::vector<std::string> texts;
  for (Entries* const entries : {&undone_, &repairs_}) {
    std::erase_if(*entries,
                  [now](const auto& entry) { return now - entry.second.at >= kDecisionMemory; });
    for (const auto& [key, entry] : *entries) texts.push_back(entry.text);
  }
  return texts;
}

void DecisionLog::AddUndone(const FleetView& view, const MoveName& move, const std::string& reason,
                            Instant now) {
  if (undone_.size() == kMostDecisions) return;
  const auto& [segment, from, to] = move;
  const std::string text =
      Text("the move of group ", segment.pg, " of ", view.NameOf(segment.volume), " from ", from,
           " to ", to, " is undone: ", reason);
  undone_.try_emplace({segment.volume, to, reason}, Entry{text, now});
}

}  // namespace sextant::fleet

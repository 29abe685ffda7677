// See model.h.
#include "agent/placement/model.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include "agent/placement/choice.h"
#include "common/base/check.h"
#include "common/base/text.h"

namespace sextant::placement {
namespace {

// Copies that end within this time share a step, which keeps a year of a large fleet quick. A
// repair therefore seems to take a little longer than it does.
constexpr absl::Duration kLeastStep = absl::Seconds(10);
// A compaction writes its tables before it deletes the old ones. It rewrites up to half of what the
// node stores. Real nodes have taken 100 to 400 MiB for some seconds.
constexpr uint64_t kMostCompactionBytes = 400 << 20;
constexpr absl::Duration kCompactionTime = kLeastStep;
// No plan needs this many moves for each segment, so Settle takes more for an endless cycle.
constexpr size_t kEndlessMovesPerSegment = 20;

}  // namespace

NodeId Model::AddNode(int zone, const std::string& machine, uint64_t capacity) {
  const NodeId id(static_cast<uint32_t>(fleet_.nodes.size()));
  fleet_.nodes.push_back({.name = Text("n", id),
                          .zone = zone,
                          .machine = machine,
                          .host = machine,
                          .disk = id.value(),
                          .capacity = capacity,
                          .free = capacity,
                          .is_up = true});
  return id;
}

bool Model::AddVolume() {
  // Ids are far apart, as random ones are.
  const VolumeId id((fleet_.volumes.size() + 1) << 32);
  const std::optional<Copyset> founders = ChooseForNewVolume(fleet_, policy_, id);
  if (!founders.has_value()) return false;
  fleet_.volumes.push_back({id, {{.members = Members{.nodes = *founders}, .target = founders}}});
  return true;
}

void Model::AddGroup(size_t volume) {
  std::vector<Group>& groups = fleet_.volumes[volume].groups;
  const Copyset nodes = groups.back().members.value_or(Members()).Afterwards();
  groups.push_back({.members = Members{.nodes = nodes}});
}

Members& Model::MembersOf(SegmentId segment) {
  std::optional<Members>& members =
      fleet_.volumes[(segment.volume.value() >> 32) - 1].groups[segment.pg.value()].members;
  SEXTANT_CHECK(members.has_value());
  return *members;
}

void Model::Observe() {
  for (Node& node : fleet_.nodes) node.stored = 0;
  fewest_copies_ = quorum::kMembers;
  for (Volume& volume : fleet_.volumes) {
    for (Group& group : volume.groups) {
      if (!group.members.has_value()) continue;
      Members& members = *group.members;
      members.missing.clear();
      for (const NodeId id : members.nodes.nodes()) {
        fleet_.node(id).stored += group.bytes;
        if (!fleet_.node(id).is_up) members.missing.push_back(id);
      }
      for (const Change& change : members.changes) fleet_.node(change.to).stored += change.copied;
      fewest_copies_ = std::min(fewest_copies_, members.copies());
    }
  }
  for (Node& node : fleet_.nodes) node.free = node.capacity - std::min(node.stored, node.capacity);
  std::erase_if(compactions_, [this](const auto& each) { return each.second.end <= now_; });
  for (const auto& [id, compaction] : compactions_) {
    Node& node = fleet_.node(id);
    const uint64_t taken = compaction.dropped + std::min(node.stored / 2, kMostCompactionBytes);
    node.free -= std::min(node.free, taken);
  }
}

const Moves& Model::Decide() {
  Observe();
  placement_.Plan(policy_, now_, &fleet_);
  moves_ = NextMoves(fleet_, policy_);
  for (const Move& move : moves_.undo) {
    Members& members = MembersOf(move.segment);
    std::erase_if(members.changes, [&move](const Change& each) { return each.from == move.from; });
    members.epoch = members.epoch.Next();
  }
  copying_ = moves_.under_way;
  for (const Move& move : moves_.begin) {
    Members& members = MembersOf(move.segment);
    SEXTANT_CHECK(members.changes.size() < (move.cause == Cause::kRepair ? 2u : 1u));
    SEXTANT_CHECK(members.epoch == move.epoch);
    SEXTANT_CHECK(members.nodes.Contains(move.from) && !members.nodes.Contains(move.to));
    SEXTANT_CHECK(fleet_.node(move.from).zone == fleet_.node(move.to).zone);
    members.changes.push_back({move.from, move.to});
    members.epoch = members.epoch.Next();
    copying_.push_back(move);
  }
  std::erase_if(copying_, [this](const Move& move) { return !CanCopy(move); });
  std::set<NodeId> repairing;
  for (const Move& move : copying_) {
    if (move.cause == Cause::kRepair) repairing.insert(move.to);
  }
  std::erase_if(copying_, [&repairing](const Move& move) {
    return move.cause != Cause::kRepair && repairing.contains(move.to);
  });
  return moves_;
}

bool Model::CanCopy(const Move& move) {
  return fleet_.node(move.to).is_up && MembersOf(move.segment).copies() >= quorum::kWriteQuorum;
}

std::map<NodeId, int> Model::CountCopies() {
  std::map<NodeId, int> copies;
  for (const Move& move : copying_) ++copies[move.to];
  return copies;
}

bool Model::Advance(Instant limit) {
  const std::map<NodeId, int> copies = CountCopies();
  const auto rate_of = [&](const Move& move) {
    return static_cast<double>(repair_rate_) / copies.at(move.to);
  };
  absl::Duration step = moves_.undo.empty() ? absl::InfiniteDuration() : kLeastStep;
  if (!compactions_.empty()) step = kCompactionTime;
  for (const Move& move : copying_) {
    const double seconds = static_cast<double>(move.bytes - move.copied) / rate_of(move);
    step = std::min(step, absl::Seconds(std::ceil(seconds)));
  }
  for (const Node& node : fleet_.nodes) {
    if (node.is_up || node.is_leaving || fleet_.IsZoneOut(node.zone)) continue;
    if (node.silence < policy_.replace_after)
      step = std::min(step, policy_.replace_after - node.silence);
    if (!moves_.empty() && node.silence < kCandidateTimeout)
      step = std::min(step, kCandidateTimeout);
  }
  if (step == absl::InfiniteDuration() && limit == Instant::Max()) return false;
  const bool is_due = step != absl::InfiniteDuration();
  step = std::min(std::max(step, kLeastStep), limit - now_);
  now_ = now_ + step;
  for (const Move& move : std::exchange(copying_, {})) {
    Members& members = MembersOf(move.segment);
    const auto change = std::ranges::find(members.changes, move.from, &Change::from);
    SEXTANT_CHECK(change != members.changes.end()) << "node " << move.from;
    const uint64_t bytes =
        std::min(move.bytes - move.copied,
                 static_cast<uint64_t>(rate_of(move) * absl::ToDoubleSeconds(step)));
    moved_[static_cast<size_t>(move.cause)] += bytes;
    change->copied = move.copied + bytes;
    if (change->copied == move.bytes) FinishMove(move);
  }
  return is_due;
}

void Model::FinishMove(const Move& move) {
  Members& members = MembersOf(move.segment);
  members.nodes = members.nodes.Exchanged(move.from, move.to);
  members.changes.erase(std::ranges::find(members.changes, move.from, &Change::from));
  members.epoch = members.epoch.Next();
  for (const NodeId node : {move.from, move.to}) compactions_[node].end = now_ + kCompactionTime;
  compactions_[move.from].dropped += move.bytes;
}

void Model::Settle() {
  size_t segments = 0, begun = 0;
  for (const Volume& volume : fleet_.volumes) segments += volume.groups.size() * quorum::kMembers;
  do {
    begun += Decide().begin.size();
    SEXTANT_CHECK(begun <= kEndlessMovesPerSegment * segments)
        << "the moves do not end: " << begun << " have begun for " << segments << " segments";
  } while (Advance(Instant::Max()));
}

}  // namespace sextant::placement

// See status_changes.h.
#include "compute-node/server/status_changes.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "common/base/text.h"
#include "common/rpc/status_wire.h"

namespace sextant::server {
namespace {

// A storage node, by what the writer says of its segments.
struct NodeView {
  size_t segments = 0, down = 0, damaged = 0, full = 0, lost = 0, stalled = 0;
  bool is_down() const { return down == segments; }
};
using NodeViews = std::map<std::string, NodeView>;

NodeViews ViewsOf(const v1::ComputeStatus& status) {
  NodeViews nodes;
  for (const v1::PgProgress& pg : status.pgs()) {
    for (const v1::MemberProgress& member : pg.members()) {
      NodeView& node = nodes[member.node()];
      ++node.segments;
      node.down += rpc::StateOf(member) == MemberState::kDown ? 1 : 0;
      node.damaged += rpc::StateOf(member) == MemberState::kDamaged ? 1 : 0;
      node.lost += rpc::StateOf(member) == MemberState::kLost ? 1 : 0;
      node.stalled += rpc::StateOf(member) == MemberState::kStalled ? 1 : 0;
      node.full += rpc::StateOf(member) == MemberState::kNoSpace ? 1 : 0;
    }
  }
  return nodes;
}

class Events {
 public:
  void Trouble(const char* kind, std::string text) { Add(kind, std::move(text), true); }
  void News(const char* kind, std::string text) { Add(kind, std::move(text), false); }
  std::vector<v1::ClusterEvent> Take() { return std::move(events_); }

 private:
  void Add(const char* kind, std::string text, bool is_trouble) {
    v1::ClusterEvent& event = events_.emplace_back();
    event.set_kind(kind);
    event.set_text(std::move(text));
    event.set_is_trouble(is_trouble);
  }
  std::vector<v1::ClusterEvent> events_;
};

bool Leads(const v1::ComputeStatus& status) { return rpc::HasOpenVolume(status); }

void AddLeadership(const v1::ComputeStatus& before, const v1::ComputeStatus& after,
                   Events* events) {
  const std::string& node = after.node();
  const bool led = Leads(before);
  if (Leads(after) && (!led || before.epoch() != after.epoch())) {
    events->News("writer",
                 Text(node, rpc::RoleOf(after) == RoleKind::kMirror ? " is the mirror" : " leads",
                      ": volume epoch ", after.epoch(), ", opened in ",
                      static_cast<int>(after.recovery_seconds() * 1000), " ms"));
  } else if (led && !Leads(after)) {
    events->Trouble("writer",
                    Text(node, rpc::RoleOf(before) == RoleKind::kMirror ? " has closed its copy"
                                                                        : " no longer leads"));
  }
  if (after.mirror().stands_still() && !before.mirror().stands_still()) {
    events->Trouble("writer", Text("this region is stalled: ", after.mirror().trouble()));
  } else if (before.mirror().stands_still() && !after.mirror().stands_still() && Leads(after)) {
    events->News("writer", "this region is no longer stalled");
  }
  if (rpc::RoleOf(after) != RoleKind::kReader || before.phase() == after.phase()) return;
  if (rpc::PhaseOf(after) == NodePhase::kFollowing) {
    events->News("reader", Text(node, " reads, and follows the writer"));
  } else if (rpc::PhaseOf(after) == NodePhase::kCutOff) {
    events->Trouble("reader", Text(node, " is cut off from the writer"));
  }
}

bool IsInSlot(const v1::PgProgress& group, const std::string& node, uint32_t slot) {
  return std::ranges::any_of(group.members(), [&](const v1::MemberProgress& member) {
    return member.node() == node && member.slot() == slot;
  });
}

// In how many groups did a node take the place of another? Where several changed at once, they are
// named in the order of their names.
void AddReplacements(const v1::ComputeStatus& before, const v1::ComputeStatus& after,
                     Events* events) {
  std::map<std::string, int> replaced;  // "a by b"
  for (int pg = 0; pg < std::min(before.pgs_size(), after.pgs_size()); ++pg) {
    if (before.pgs(pg).membership() == after.pgs(pg).membership()) continue;
    const auto names = [](const v1::PgProgress& group) {
      std::set<std::string> nodes;
      for (const v1::MemberProgress& member : group.members()) nodes.insert(member.node());
      return nodes;
    };
    const std::set<std::string> old = names(before.pgs(pg));
    const std::set<std::string> now = names(after.pgs(pg));
    // The new one is a member from the start of the change, the old one until its end.
    for (const v1::ChangeProgress& change : before.pgs(pg).changes()) {
      const bool is_done =
          old.contains(change.from()) && !now.contains(change.from()) && now.contains(change.to());
      const bool is_by_itself = change.from() == change.to() &&
                                !IsInSlot(after.pgs(pg), change.from(), change.from_slot());
      if (is_by_itself) ++replaced[Text(change.from(), " has a new segment")];
      if (is_done) ++replaced[Text(change.from(), " was replaced by ", change.to())];
    }
  }
  for (const auto& [text, groups] : replaced) {
    events->News("segment", groups == 1 ? text : Text(text, " in ", groups, " protection groups"));
  }
}

void AddStorageChanges(const v1::ComputeStatus& before, const v1::ComputeStatus& after,
                       Events* events) {
  const NodeViews old = ViewsOf(before);
  for (const auto& [name, now] : ViewsOf(after)) {
    const auto found = old.find(name);
    if (found == old.end()) continue;
    const NodeView& was = found->second;
    if (now.is_down() && !was.is_down()) events->Trouble("node", Text(name, " does not answer"));
    if (!now.is_down() && was.is_down()) events->News("node", Text(name, " is back"));
    if (now.stalled > 0 && was.stalled == 0) events->Trouble("node", Text(name, " is stalled"));
    if (now.stalled == 0 && was.stalled > 0 && !now.is_down()) {
      events->News("node", Text(name, " takes redo again"));
    }
    if (now.damaged > was.damaged) {
      events->Trouble("segment",
                      Text(name, " found damaged files, and is repairing them from its peers"));
    }
    if (now.damaged == 0 && was.damaged > 0 && !now.is_down()) {
      events->News("segment", Text(name, " has repaired its damaged files"));
    }
    if (now.lost > 0 && was.lost == 0) {
      events->Trouble("segment", Text(name, " has lost its segments, and must be replaced"));
    }
    if (now.full > 0 && was.full == 0) events->Trouble("node", Text(name, " has a full disk"));
    if (now.full == 0 && was.full > 0) events->News("node", Text(name, " has free space again"));
  }
}

}  // namespace

std::vector<v1::ClusterEvent> ChangesBetween(const v1::ComputeStatus& before,
                                             const v1::ComputeStatus& after) {
  Events events;
  AddLeadership(before, after, &events);
  // Of a volume that was just opened, members come one after the other: no news.
  if (Leads(before) && Leads(after) && before.epoch() == after.epoch()) {
    AddReplacements(before, after, &events);
    AddStorageChanges(before, after, &events);
  }
  return events.Take();
}

}  // namespace sextant::server

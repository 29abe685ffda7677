// Layout: the groups of a fleet by the copysets that they are to lie on, and how full each node
// will be then. It changes the targets in the fleet, which must outlive it, and marks the large
// machines and hosts there. Core.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "agent/placement/fleet.h"

namespace sextant::placement {

// The bytes that a group is planned with. The last group of a volume is expected to fill like the
// one before it, and empty groups count too, so that their number evens out.
int64_t WeightOf(const Volume& volume, size_t pg);

class Layout {
 public:
  struct Item {
    Group* group;
    int64_t weight;
  };
  using Items = std::vector<Item>;
  struct Bundle {
    Items items;
    int64_t weight = 0;
  };

  Layout(Fleet* fleet, const Policy& policy);

  const Fleet& fleet() const { return fleet_; }
  const Policy& policy() const { return policy_; }

  const std::map<Copyset, Bundle>& copysets() const { return copysets_; }
  const std::set<Copyset>& CopysetsOf(NodeId node) const { return uses_[node.value()].copysets; }
  size_t max_copysets() const { return max_copysets_; }
  // A quarter of the copysets is kept for repairs, which are faster with more of them.
  bool MayAddCopyset() const { return copysets_.size() < max_copysets_ - max_copysets_ / 4; }
  bool MayAddCopysetForRepair() const { return copysets_.size() < max_copysets_; }

  // The bytes of the groups that it has now, and of those that it is to have.
  int64_t Held(NodeId node) const { return uses_[node.value()].held; }
  int64_t Planned(NodeId node) const { return uses_[node.value()].planned; }
  // Of the latter, what it has yet to copy.
  int64_t Arriving(NodeId node) const { return uses_[node.value()].arriving; }
  // What more it may be given. Negative: it has too much.
  int64_t Headroom(NodeId node) const;
  // The same for moves that are not needed, which must not bring it close to having too much.
  int64_t AmpleHeadroom(NodeId node) const { return Headroom(node) - fleet_.node(node).margin(); }
  // The part of its capacity that is planned, with `more` bytes.
  double Load(NodeId node, int64_t more = 0) const;
  double MeanLoad(int zone) const;
  // The loads in a zone may differ by so much.
  double Tolerance(int zone) const;

  // For a fleet without the sizes of its groups: a node's load is at least what it stores.
  void CountStoredBytes();
  // Gives a new group its target.
  void Assign(const Item& item, const Copyset& target);
  // The items must all have the same target.
  void Retarget(const Items& items, const Copyset& target);

 private:
  struct Use {
    int64_t planned = 0, arriving = 0;
    int64_t held = 0;  // what it has now
    std::set<Copyset> copysets;
  };

  void CountHeld(const Group& group);
  // `sign`: 1 to add it to the nodes of its target, -1 to take it away.
  void Count(const Item& item, const Copyset& target, int sign);

  Fleet& fleet_;
  const Policy policy_;
  std::vector<Use> uses_;  // by node
  std::map<Copyset, Bundle> copysets_;
  size_t max_copysets_ = 1;
};

int64_t WeightOf(const Layout::Items& items);

}  // namespace sextant::placement

// Layout: the groups of a fleet by the copysets that they are to lie on, and how full each node
// will be then. Core.
//
// A Layout changes the targets in its fleet, and marks the large machines and hosts there. The
// fleet must outlive the Layout.
//
// Invariants: each group with a target is in exactly one bundle, that of its target; no bundle is
// empty; a bundle weighs as much as its items.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "agent/placement/fleet.h"

namespace sextant::placement {

// A group's weight is the bytes that it is planned with. The last group of a volume is expected to
// fill like the one before it, and empty groups count too, so that their number evens out.
int64_t WeightOf(const Volume& volume, size_t pg);

class Layout {
 public:
  struct Item {
    Group* group;
    int64_t weight;
  };
  using Items = std::vector<Item>;
  // A bundle is all the groups that have one copyset as their target.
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
  static constexpr size_t kRepairDivisor = 4;
  bool MayAddCopyset() const {
    return copysets_.size() < max_copysets_ - max_copysets_ / kRepairDivisor;
  }
  bool MayAddCopysetForRepair() const { return copysets_.size() < max_copysets_; }

  // Held counts the bytes of the node's present groups, and Planned those of its future groups.
  int64_t Held(NodeId node) const { return uses_[node.value()].held; }
  int64_t Planned(NodeId node) const { return uses_[node.value()].planned; }
  // Returns the planned bytes that the node has yet to copy.
  int64_t Arriving(NodeId node) const { return uses_[node.value()].arriving; }
  // Returns how many more bytes the node may be given. The result is negative if the node is full.
  int64_t Headroom(NodeId node) const;
  // Optional moves leave the node's margin free, so that a slight growth does not undo them.
  int64_t AmpleHeadroom(NodeId node) const { return Headroom(node) - fleet_.node(node).margin(); }
  // A node's load is its planned bytes, plus `more`, divided by its capacity.
  double Load(NodeId node, int64_t more = 0) const;
  double MeanLoad(int zone) const;
  // Returns how much two loads in the zone may differ before groups move.
  double Tolerance(int zone) const;

  // Raises each node's planned bytes by what it stores beyond its known groups. A fleet without the
  // sizes of its groups needs this.
  void CountStoredBytes();
  // Gives a new group its target.
  void Assign(const Item& item, const Copyset& target);
  // The items must all have the same target.
  void Retarget(const Items& items, const Copyset& target);

 private:
  struct Use {
    int64_t planned = 0, arriving = 0;
    int64_t held = 0;
    std::set<Copyset> copysets;
  };

  void CountHeld(const Group& group);
  // Adds the item's weight to the nodes of `target` if `sign` is 1, and subtracts it for -1.
  void Count(const Item& item, const Copyset& target, int sign);

  Fleet& fleet_;
  const Policy policy_;
  std::vector<Use> uses_;  // by node
  std::map<Copyset, Bundle> copysets_;
  size_t max_copysets_ = 1;
};

int64_t WeightOf(const Layout::Items& items);

}  // namespace sextant::placement

// Fleet: the storage nodes and volumes of a cluster, as placement sees them. Core.
//
// Every observation here may be stale or wrong. Placement only asks writers for changes of members,
// and those are safe for any requester (docs/design/placement.md).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/quorum/quorum.h"

namespace sextant::placement {

struct Policy {
  // A node is replaced when it has been silent for this long. Zero turns replacement off.
  absl::Duration replace_after = absl::Minutes(10);
  // One node copies at most this many segments at once.
  uint32_t copies_per_node = 2;
  // Whether groups move to even out the nodes, and to separate copies on one host.
  bool balances = true;
  // A node is in at most this many copysets, on average. With fewer copysets, failures are less
  // likely to take a quorum. With more, more nodes share a repair.
  uint32_t copysets_per_node = 8;
};

// A move is given up when its new node has been silent for this long. That is much sooner than a
// replacement, because only an unfinished copy is lost.
inline constexpr absl::Duration kCandidateTimeout = absl::Seconds(30);

// An index into Fleet::nodes.
using NodeId = StrongInt<struct NodeIdTag, uint32_t>;

struct Node {
  std::string name;
  int zone = 0;  // below quorum::kZones
  std::string machine, host;
  uint64_t disk = 0;  // equal for the nodes of a machine that share a file system
  // Nodes that share a disk have equal parts of its capacity and of its free space. `stored` is the
  // size of this node's segments.
  uint64_t capacity = 1, free = 0, stored = 0;
  bool is_up = false;
  bool is_draining = false;  // also true for a node that has been removed
  // Placement::Plan sets the remaining fields. The caller stores only `is_leaving` in the catalog.
  bool is_leaving = false;  // drained, or silent for too long
  absl::Duration silence;
  uint64_t reclaimable = 0;  // taken now, and expected to be free soon
  // A machine or host is large if it has so much of the zone's capacity that it must hold both
  // copies of most groups.
  bool is_on_large_machine = false, is_on_large_host = false;

  bool takes_segments() const { return is_up && !is_draining && !is_leaving; }
  // What other files take of the disk does not count, so a node on a shared disk has space too.
  uint64_t space() const { return stored + free + reclaimable; }
  // Placement leaves the reserve free. The spare bytes are what is free beyond it at this moment,
  // so reclaimable space adds neither to them nor to their reserve.
  int64_t reserve() const;
  int64_t spare() const;
  // Sizes are estimates, so decisions about free space that could undo each other are 5% of the
  // space apart.
  static constexpr uint64_t kMarginDivisor = 20;
  int64_t margin() const { return static_cast<int64_t>(space() / kMarginDivisor); }
};

// Closeness ranks how likely two nodes are to fail together. Large machines and hosts are exempt.
inline constexpr int kApart = 0, kOnOneHost = 1, kOnOneMachine = 2;
int Closeness(const Node& a, const Node& b);

// A copyset is the six nodes that hold a group, two in each zone.
class Copyset {
 public:
  using Nodes = std::array<NodeId, quorum::kMembers>;

  Copyset() = default;
  // `nodes` lists the two nodes of zone 0, then those of zone 1 and zone 2.
  explicit Copyset(const Nodes& nodes);

  const Nodes& nodes() const { return nodes_; }
  std::array<NodeId, 2> InZone(int zone) const { return {nodes_[2 * zone], nodes_[2 * zone + 1]}; }
  bool Contains(NodeId node) const { return Find(node) < nodes_.size(); }
  // Returns the other node of the copyset in the zone of `node`.
  NodeId PartnerOf(NodeId node) const;
  // `to` must be in the zone of `from`.
  Copyset Exchanged(NodeId from, NodeId to) const;

  bool operator==(const Copyset&) const = default;
  bool operator<(const Copyset& other) const { return nodes_ < other.nodes_; }

 private:
  size_t Find(NodeId node) const;

  Nodes nodes_{};  // each pair ascending
};

// One member is being replaced. A node that has lost its segment may replace itself.
struct Change {
  NodeId from, to;
  bool is_held = false;  // by an operator
  uint64_t copied = 0;   // bytes
};

// Members describes a protection group as its writer reports it.
struct Members {
  MembershipEpoch epoch;
  bool is_in_effect = true;
  Copyset nodes;                // without the candidates of `changes`
  std::vector<NodeId> missing;  // members that are silent, damaged, or without their segment
  std::vector<NodeId> lagging;  // members that answer, and are not complete
  std::vector<Change> changes;
  std::vector<NodeId> lost;  // missing members that answer, and do not have their segment

  int copies() const { return quorum::kMembers - static_cast<int>(missing.size()); }
  bool IsMissing(NodeId node) const;
  bool IsCandidate(NodeId node) const;
  // Returns the members as they will be when the changes are finished.
  Copyset Afterwards() const;
};

struct Group {
  uint64_t bytes = 0;              // of one copy
  std::optional<Members> members;  // absent: its writer has not answered
  std::optional<Copyset> target;   // where the group is to lie; absent: the group is new

  bool IsOn(NodeId node) const { return members.has_value() && members->nodes.Contains(node); }
};

struct Volume {
  VolumeId id;
  std::vector<Group> groups;  // by PG; may be empty while its writer has not answered

  bool is_observed() const { return !groups.empty() && groups.front().members.has_value(); }
};

struct Fleet {
  std::vector<Node> nodes;
  std::vector<Volume> volumes;

  const Node& node(NodeId id) const { return nodes[id.value()]; }
  Node& node(NodeId id) { return nodes[id.value()]; }
  std::vector<NodeId> NodesIn(int zone) const;
  std::optional<NodeId> Find(const std::string& name) const;
  // Returns nullopt unless `six` has two different nodes of each zone.
  std::optional<Copyset> CopysetOf(const std::vector<NodeId>& six) const;

  // Whether most of the zone is silent, apart from nodes that have been given up.
  bool IsZoneOut(int zone) const;
  // Whether it is observed that no group counts on the node.
  bool IsDrained(NodeId node) const;
};

}  // namespace sextant::placement

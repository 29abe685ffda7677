// ClusterStatus: what `cluster status` and the console show. It keeps the messages of the nodes,
// and adds only what has to be derived from several of them. Pure: it polls nobody.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/admin/clock_skew.h"
#include "client/admin/status_client.h"
#include "common/protocol/node_state.h"
#include "sextant/v1/compute.pb.h"
#include "sextant/v1/storage.pb.h"

namespace sextant::admin {

// The state of a segment that is moving to its node, in a cluster of agents.
inline constexpr char kArrivingState[] = "arriving";

// One copy of a protection group, as its node and the writer report it together.
struct SegmentView {
  uint32_t pg = 0;
  // The name of a MemberState, "rebuilding", "arriving", or "idle" if only its node reports it.
  std::string state;
  std::optional<uint64_t> scl;                // nullopt: unknown
  std::optional<uint64_t> lag;                // LSNs behind the last one of its protection group
  std::optional<int> rebuilt_percent;         // of all its work, while it catches up from its peers
  v1::SegmentStatus status;                   // empty if its node did not answer
  std::optional<uint64_t> seconds_left = {};  // of that work
  uint64_t resent_bytes = 0;                  // as in MemberProgress
};

struct NodeView {
  std::string name;     // empty: unknown
  std::string address;  // empty: unknown
  std::string process;  // running, stopped or paused; empty outside a local cluster
  pid_t pid = 0;
  bool answers = false;
  std::string error;  // why it does not answer; empty if it does, or was not polled
  std::vector<std::string> stuck = {};  // the parts that its watchdog reports
};

struct StorageNodeView : NodeView {
  std::string zone;
  std::vector<SegmentView> segments;
  uint64_t late_scrub_seconds = 0;  // as in NodeStatus
};

struct ComputeNodeView : NodeView {
  v1::ComputeStatus status;  // empty if it does not answer
};

struct VolumeView {
  uint64_t id = 0;
  uint64_t epoch = 0;
  uint64_t vdl = 0;  // without the writer: the highest that a segment was told
  uint32_t page_bytes = 0;
  uint64_t segment_bytes = 0;
  uint32_t protection_groups = 0;
  bool is_from_writer = false;
};

// A member that is being replaced.
struct ChangeView {
  uint32_t pg = 0;
  v1::ChangeProgress progress;
  std::optional<int> rebuilt_percent = {};  // of the new member
  uint64_t copied_bytes = 0;                // of pages, so far
  std::optional<uint64_t> seconds_left = {};
};

// The protection groups that have the same members, apart from arriving ones.
struct CopysetView {
  std::vector<std::string> nodes;  // by name
  std::vector<uint32_t> pgs;
  int streaming_members = 0;  // in the group that has the fewest
};

// A read that keeps the log from being collected.
struct HoldView {
  std::string node;
  v1::ReadHold hold;  // has no client if the node is silent and the writer holds the log for it
};

struct ClusterStatus {
  bool is_binlog = false;
  std::optional<VolumeView> volume;      // nullopt: no node that answers knows of one
  std::vector<StorageNodeView> nodes;    // by zone and name
  ComputeNodeView writer;                // has no address if all nodes are readers
  std::vector<ComputeNodeView> readers;  // the other compute nodes
  // In the protection group that has the fewest; nullopt if no writer reports its members.
  std::optional<int> streaming_members;
  std::optional<int> reachable_members;  // likewise, with those whose disk is full
  uint32_t degraded_groups = 0;          // in which a member does not stream, and is not arriving
  std::vector<CopysetView> copysets;     // the weakest first
  // Under agents, `nodes` leaves out those that hold none of the volume. These count them by zone.
  bool has_agents = false;
  std::map<std::string, int> other_nodes;
  std::vector<ChangeView> changes;
  std::vector<HoldView> holds;      // the oldest first
  std::string exposure;             // a node's warning that it admits too many clients; empty: none
  std::string time_zones;           // of the compute nodes if they differ, else empty
  std::optional<ClockSkew> clocks;  // nullopt: fewer than two nodes tell their time
  absl::Status refusal;             // of a compute node that withheld its status; OK if none did

  bool has_binlog_source() const { return IsBinlogRole(ParseRole(writer.status.role())); }
};

// What is known of a cluster before any node is polled.
struct KnownNodes {
  std::vector<StorageNodeView> storage;
  std::vector<NodeView> compute;  // matched with the answers by address
  bool is_binlog = false;
  bool has_agents = false;
};

using StorageAnswer = absl::StatusOr<v1::NodeStatus>;

// `storage` has the answers of the first nodes of `known.storage`; the others were not polled.
// `compute` is not empty.
ClusterStatus MakeClusterStatus(KnownNodes known, const std::vector<StorageAnswer>& storage,
                                const std::vector<ComputeNodeAnswer>& compute);

// The storage nodes that the writer among `compute` names as members.
std::set<std::string> MemberNodes(const std::vector<ComputeNodeAnswer>& compute);

// "az3-b -> az3-c: SCL 10 of 90, pages copied 41 % (12 MiB)".
std::string DescribeChange(const ChangeView& change);
// "pages copied 41 % (12 MiB), about 20s left"
std::string DescribeCopy(int percent, uint64_t page_bytes, std::optional<uint64_t> seconds_left);

// Where the segments of a node have got what they had missed, in bytes.
struct RepairView {
  uint64_t from_writer = 0;
  std::map<std::string, uint64_t> from_peer_logs;
  uint64_t from_pages = 0;
};
// nullopt: nobody reports a repair of this node.
std::optional<RepairView> RepairOf(const StorageNodeView& node);

// "az1-a is stuck: disk /data/az1-a", for each node that reports stuck parts.
std::vector<std::string> StuckNodes(const ClusterStatus& cluster);

// The reader that would take the writer's place; null: none. Among those of equal priority the one
// that is furthest in the log goes first, which is known only then: here the first by name.
const ComputeNodeView* NextWriter(const ClusterStatus& cluster);

// The output of `cluster status --output json`.
nlohmann::ordered_json ClusterJson(const ClusterStatus& cluster);

}  // namespace sextant::admin

// Merges what the writer reports of every member with what the storage nodes report of themselves.
#include "client/admin/cluster_status.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/str_join.h"
#include "client/admin/member_health.h"
#include "common/base/format.h"
#include "common/base/message_parts.h"
#include "common/base/node_address.h"
#include "common/base/printable.h"
#include "common/base/text.h"
#include "common/protocol/storage_messages.h"
#include "common/quorum/quorum.h"
#include "common/rpc/status_wire.h"

namespace sextant::admin {
namespace {

void NoteOutcome(const absl::Status& outcome, NodeView* node) {
  node->answers = outcome.ok();
  // The rest of a connection error is of no use in a table.
  const bool is_cut_off = absl::IsUnavailable(outcome) && !IsRefusal(outcome);
  node->error = IsLate(outcome) ? "does not answer"
                : is_cut_off    ? "unreachable"
                                : std::string(outcome.message());
}

StorageNodeView* FindOrAddNode(const std::string& name, ClusterStatus* cluster) {
  const auto found = std::ranges::find(cluster->nodes, name, &NodeView::name);
  StorageNodeView& node = found != cluster->nodes.end() ? *found : cluster->nodes.emplace_back();
  node.name = name;
  return &node;
}

SegmentView* FindOrAddSegment(uint32_t pg, StorageNodeView* node) {
  const auto found = std::ranges::find(node->segments, pg, &SegmentView::pg);
  SegmentView& segment = found != node->segments.end() ? *found : node->segments.emplace_back();
  segment.pg = pg;
  return &segment;
}

void AddSegment(const v1::SegmentStatus& status, StorageNodeView* node, ClusterStatus* cluster) {
  const v1::Geometry& geometry = status.descriptor_().geometry();
  SegmentView* segment = FindOrAddSegment(status.segment().pg(), node);
  segment->status = status;
  segment->state = status.is_damaged() ? NameOf(MemberState::kDamaged) : "idle";
  if (status.is_copy() && !status.is_damaged()) segment->state = NameOf(MemberState::kCopied);
  segment->scl = status.scl();
  if (status.has_rebuild()) segment->state = "rebuilding";
  if (const v1::CatchUp& work = status.catch_up(); status.has_catch_up()) {
    const protocol::CatchUpProgress progress{work.done_bytes(), work.left_bytes()};
    segment->rebuilt_percent = static_cast<int>(100 * progress.share());
    if (work.has_seconds_left()) segment->seconds_left = work.seconds_left();
  }
  VolumeView& volume = cluster->volume ? *cluster->volume : cluster->volume.emplace();
  volume.id = status.segment().volume();
  volume.epoch = std::max(volume.epoch, status.epoch());
  volume.vdl = std::max(volume.vdl, status.known_vdl());
  volume.page_bytes = geometry.page_bytes();
  volume.segment_bytes = geometry.pages_per_pg() * geometry.page_bytes();
  volume.protection_groups = std::max(volume.protection_groups, geometry.pg_count());
}

// Without a writer, the longest segment of a protection group is the measure of the others.
void FillLagsAmongSegments(ClusterStatus* cluster) {
  std::map<uint32_t, uint64_t> longest;
  for (const StorageNodeView& node : cluster->nodes) {
    for (const SegmentView& segment : node.segments) {
      longest[segment.pg] = std::max(longest[segment.pg], segment.status.scl());
    }
  }
  for (StorageNodeView& node : cluster->nodes) {
    for (SegmentView& segment : node.segments)
      segment.lag = longest[segment.pg] - segment.status.scl();
  }
}

// Returns the member's state, which is kDown if its node does not answer.
std::optional<MemberState> AddMember(const v1::PgProgress& pg, const v1::MemberProgress& member,
                                     ClusterStatus* cluster) {
  StorageNodeView* node = FindOrAddNode(member.node(), cluster);
  if (node->zone.empty()) node->zone = member.zone();
  SegmentView* segment = FindOrAddSegment(pg.pg(), node);
  segment->resent_bytes = member.resent_bytes();
  const std::optional<MemberState> state = rpc::StateOf(member);
  // The writer gives a member up only after some seconds of silence.
  const bool has_gone =
      (state == MemberState::kStreaming || state == MemberState::kStalled) && !node->error.empty();
  if (!segment->status.is_damaged() && !segment->status.has_rebuild()) {
    segment->state = has_gone ? NameOf(MemberState::kDown) : member.state();
  }
  // The segment itself may know of more than it has acknowledged, and the writer of more than the
  // node that no longer answers.
  segment->scl = std::max(segment->status.scl(), member.scl());
  segment->lag = *segment->scl >= pg.last_lsn() ? 0 : member.lag_records();
  // A new writer has not heard of one that was away all the time.
  if (state == MemberState::kLost || (state == MemberState::kDown && *segment->scl == 0)) {
    segment->scl = segment->lag = std::nullopt;
  }
  const bool has_fault = !node->error.empty() || segment->status.is_damaged() ||
                         state == MemberState::kNoSpace || state == MemberState::kStalled;
  if (cluster->has_agents && IsArriving(pg, member) && !has_fault) segment->state = kArrivingState;
  return node->error.empty() ? state : MemberState::kDown;
}

void AddChange(uint32_t pg, const v1::ChangeProgress& progress, ClusterStatus* cluster) {
  ChangeView& change = cluster->changes.emplace_back(ChangeView{pg, progress});
  for (const StorageNodeView& node : cluster->nodes) {
    const auto segment = std::ranges::find(node.segments, pg, &SegmentView::pg);
    if (node.name != progress.to() || segment == node.segments.end()) continue;
    change.rebuilt_percent = segment->rebuilt_percent;
    change.seconds_left = segment->seconds_left;
    change.copied_bytes = segment->status.rebuild().bytes_copied();
  }
}

// Returns the group as a copyset of its own.
CopysetView AddGroup(const v1::PgProgress& pg, ClusterStatus* cluster) {
  std::set<std::string> nodes;
  std::multiset<std::string> streaming, reachable;
  bool is_degraded = false;
  for (const v1::MemberProgress& member : pg.members()) {
    const std::optional<MemberState> state = AddMember(pg, member, cluster);
    const bool streams = state == MemberState::kStreaming;
    if (streams) streaming.insert(member.node());
    if (streams || state == MemberState::kNoSpace) reachable.insert(member.node());
    if (IsArriving(pg, member)) continue;
    nodes.insert(member.node());
    is_degraded |= !streams;
  }
  for (const v1::ChangeProgress& change : pg.changes()) AddChange(pg.pg(), change, cluster);
  const auto lower = [](std::optional<int>* fewest, int count) {
    *fewest = std::min(fewest->value_or(quorum::kMembers), count);
  };
  const int members = CountTowardsQuorum(pg, streaming);
  lower(&cluster->streaming_members, members);
  lower(&cluster->reachable_members, CountTowardsQuorum(pg, reachable));
  if (is_degraded) ++cluster->degraded_groups;
  return {{nodes.begin(), nodes.end()}, {pg.pg()}, members};
}

void AddVolumeOfWriter(ClusterStatus* cluster) {
  const v1::ComputeStatus& status = cluster->writer.status;
  if (cluster->has_binlog_source() || (!rpc::IsOpen(status) && status.pgs().empty())) return;
  cluster->volume = {.id = status.volume(),
                     .epoch = status.epoch(),
                     .vdl = status.vdl(),
                     .page_bytes = status.page_bytes(),
                     .segment_bytes = status.segment_bytes(),
                     .protection_groups = static_cast<uint32_t>(status.pgs_size()),
                     .is_from_writer = true};
  std::map<std::vector<std::string>, CopysetView> copysets;
  for (const v1::PgProgress& pg : status.pgs()) {
    const CopysetView group = AddGroup(pg, cluster);
    const auto [known, is_new] = copysets.try_emplace(group.nodes, group);
    if (is_new) continue;
    CopysetView& copyset = known->second;
    copyset.pgs.push_back(pg.pg());
    copyset.streaming_members = std::min(copyset.streaming_members, group.streaming_members);
  }
  for (auto& [nodes, copyset] : copysets) cluster->copysets.push_back(std::move(copyset));
  std::ranges::sort(cluster->copysets, {}, [](const CopysetView& copyset) {
    return std::pair(copyset.streaming_members, copyset.pgs.front());
  });
}

// `members` is empty without a writer. Any polled node that is silent may then have a segment.
void LeaveOutOtherNodes(const std::set<std::string>& members, ClusterStatus* cluster) {
  const auto is_other = [&members](const StorageNodeView& node) {
    return members.empty() ? node.segments.empty() && node.error.empty()
                           : !members.contains(node.name);
  };
  for (const StorageNodeView& node : cluster->nodes) {
    if (is_other(node)) ++cluster->other_nodes[node.zone];
  }
  std::erase_if(cluster->nodes, is_other);
}

// Where all that answer are readers, one that is silent must have been the writer. Returns
// compute.size() if there is none.
size_t WriterToShow(const std::vector<ComputeNodeAnswer>& compute) {
  const size_t likely = FindWriter(compute);
  const absl::StatusOr<v1::ComputeStatus>& status = compute[likely].status;
  if (!status.ok() || !IsFollowerRole(rpc::RoleOf(*status))) return likely;
  size_t silent = 0;
  while (silent < compute.size() && compute[silent].status.ok()) ++silent;
  return silent;
}

void AddComputeNodes(const std::vector<NodeView>& known,
                     const std::vector<ComputeNodeAnswer>& compute, ClusterStatus* cluster) {
  const size_t writer = WriterToShow(compute);
  for (size_t i = 0; i < compute.size(); ++i) {
    ComputeNodeView& node = i == writer ? cluster->writer : cluster->readers.emplace_back();
    const auto found = std::ranges::find(known, compute[i].address, &NodeView::address);
    if (found != known.end()) static_cast<NodeView&>(node) = *found;
    node.address = WithoutNode(compute[i].address);
    if (node.name.empty()) node.name = NodeIn(compute[i].address);
    NoteOutcome(compute[i].status.status(), &node);
    if (!node.answers) continue;
    node.status = *compute[i].status;
    node.stuck.assign(node.status.stuck().begin(), node.status.stuck().end());
    if (!node.status.node().empty()) node.name = node.status.node();
    cluster->is_binlog |= IsBinlogRole(rpc::RoleOf(node.status));
    if (!node.status.exposure().empty()) {
      cluster->exposure = Text(node.name, ": ", node.status.exposure());
    }
  }
}

std::vector<HoldView> HoldsOf(const std::vector<ComputeNodeAnswer>& compute) {
  std::vector<HoldView> holds;
  std::set<std::string> answering;
  for (const ComputeNodeAnswer& answer : compute) {
    if (!answer.status.ok()) continue;
    answering.insert(answer.status->node());
    for (const v1::ReadHold& hold : answer.status->read_holds()) {
      holds.push_back({answer.status->node(), hold});
    }
  }
  for (const ComputeNodeAnswer& answer : compute) {
    if (!answer.status.ok()) continue;
    for (const v1::FollowerProgress& reader : answer.status->followers()) {
      if (reader.held_seconds() == 0 || answering.contains(reader.node())) continue;
      v1::ReadHold& hold = holds.emplace_back(HoldView{reader.node(), {}}).hold;
      hold.set_read_point(reader.read_point());
      hold.set_seconds(reader.held_seconds());
      hold.set_held_bytes(reader.held_bytes());
    }
  }
  std::ranges::stable_sort(holds, {}, [](const HoldView& view) { return view.hold.read_point(); });
  return holds;
}

// "writer +0000, reader-1 +0100"; empty: those that say so agree.
std::string DifferentTimeZones(const std::vector<ComputeNodeAnswer>& compute) {
  std::set<std::string> offsets;
  std::vector<std::string> named;
  for (const ComputeNodeAnswer& answer : compute) {
    if (!answer.status.ok() || answer.status->utc_offset().empty()) continue;
    offsets.insert(answer.status->utc_offset());
    named.push_back(Text(answer.status->node(), " ", answer.status->utc_offset()));
  }
  return offsets.size() > 1 ? std::string(absl::StrJoin(named, ", ")) : "";
}

std::optional<ClockSkew> SkewOf(const std::vector<StorageAnswer>& storage,
                                const std::vector<ComputeNodeAnswer>& compute) {
  std::map<std::string, ClockBounds> clocks;
  const auto add = [&clocks](const auto& status) {
    if (!status.ok() || status->clock().answered_us() == 0) return;
    const auto& clock = status->clock();
    clocks[status->node()] = {absl::Microseconds(clock.time_us() - clock.answered_us()),
                              absl::Microseconds(clock.time_us() - clock.asked_us())};
  };
  for (const StorageAnswer& answer : storage) add(answer);
  for (const ComputeNodeAnswer& answer : compute) add(answer.status);
  return MeasureSkew(clocks);
}

}  // namespace

ClusterStatus MakeClusterStatus(KnownNodes known, const std::vector<StorageAnswer>& storage,
                                const std::vector<ComputeNodeAnswer>& compute) {
  ClusterStatus cluster;
  cluster.is_binlog = known.is_binlog;
  cluster.has_agents = known.has_agents;
  cluster.nodes = std::move(known.storage);
  for (size_t i = 0; i < storage.size() && i < cluster.nodes.size(); ++i) {
    NoteOutcome(storage[i].status(), &cluster.nodes[i]);
    if (!storage[i].ok()) continue;
    cluster.nodes[i].stuck.assign(storage[i]->stuck().begin(), storage[i]->stuck().end());
    cluster.nodes[i].late_scrub_seconds = storage[i]->late_scrub_seconds();
    for (const v1::SegmentStatus& segment : storage[i]->segments()) {
      AddSegment(segment, &cluster.nodes[i], &cluster);
    }
  }
  FillLagsAmongSegments(&cluster);
  AddComputeNodes(known.compute, compute, &cluster);
  AddVolumeOfWriter(&cluster);
  if (cluster.has_agents) LeaveOutOtherNodes(MemberNodes(compute), &cluster);
  cluster.holds = HoldsOf(compute);
  cluster.time_zones = DifferentTimeZones(compute);
  cluster.clocks = SkewOf(storage, compute);
  cluster.refusal = FirstRefusal(compute);
  std::ranges::sort(cluster.nodes, {}, [](auto& node) { return std::tie(node.zone, node.name); });
  return cluster;
}

std::set<std::string> MemberNodes(const std::vector<ComputeNodeAnswer>& compute) {
  std::set<std::string> nodes;
  const size_t writer = WriterToShow(compute);
  if (writer == compute.size() || !compute[writer].status.ok()) return nodes;
  for (const v1::PgProgress& pg : compute[writer].status->pgs()) {
    for (const v1::MemberProgress& member : pg.members()) nodes.insert(member.node());
  }
  return nodes;
}

std::string DescribeCopy(int percent, uint64_t page_bytes, std::optional<uint64_t> seconds_left) {
  std::string text = page_bytes > 0
                         ? Text("pages copied ", percent, " % (", SizeText(page_bytes), ")")
                         : Text("copied ", percent, " %");
  if (seconds_left) {
    text += Text(", about ", WholeSeconds(absl::Seconds(std::max<uint64_t>(*seconds_left, 1))),
                 " left");
  }
  return text;
}

std::string DescribeChange(const ChangeView& change) {
  const v1::ChangeProgress& progress = change.progress;
  std::string text = Text(progress.from(), " -> ", progress.to(), ": SCL ", progress.scl(), " of ",
                          progress.target());
  if (change.rebuilt_percent) {
    text += ", " + DescribeCopy(*change.rebuilt_percent, change.copied_bytes, change.seconds_left);
  }
  if (progress.is_held()) text += ", held";
  return text;
}

std::optional<RepairView> RepairOf(const StorageNodeView& node) {
  RepairView repair;
  for (const SegmentView& segment : node.segments) {
    const v1::RepairSources& peers = segment.status.repaired();
    repair.from_writer += segment.resent_bytes;
    for (const auto& [peer, bytes] : peers.log_bytes()) repair.from_peer_logs[peer] += bytes;
    repair.from_pages += peers.page_bytes();
  }
  const bool has_any = repair.from_writer + repair.from_pages > 0 || !repair.from_peer_logs.empty();
  return has_any ? std::optional(std::move(repair)) : std::nullopt;
}

std::vector<std::string> StuckNodes(const ClusterStatus& cluster) {
  std::vector<std::string> texts;
  const auto add = [&texts](const NodeView& node) {
    if (node.stuck.empty()) return;
    texts.push_back(Text(node.name, " is stuck: ", Printable(absl::StrJoin(node.stuck, ", "))));
  };
  add(cluster.writer);
  std::ranges::for_each(cluster.readers, add);
  std::ranges::for_each(cluster.nodes, add);
  return texts;
}

const ComputeNodeView* NextWriter(const ClusterStatus& cluster) {
  const auto order = [](const ComputeNodeView& node) {
    return std::tuple(node.status.reader().failover().priority(), node.name);
  };
  const ComputeNodeView* next = nullptr;
  for (const ComputeNodeView& reader : cluster.readers) {
    const v1::FailoverProgress& failover = reader.status.reader().failover();
    if (!failover.may_lead() || !failover.obstacle().empty()) continue;
    if (next == nullptr || order(reader) < order(*next)) next = &reader;
  }
  return next;
}

}  // namespace sextant::admin

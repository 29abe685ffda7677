// Merging what the writer says of every member with what the storage nodes say of themselves.
#include "client/admin/picture.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/str_join.h"
#include "client/admin/status_client.h"
#include "client/admin/wholeness.h"
#include "common/base/text.h"
#include "common/quorum/quorum.h"
#include "common/rpc/region_wire.h"

namespace sextant::cli {
namespace {

std::string ShortError(const absl::Status& status) {
  const std::string message(View(status.message()));
  if (!absl::IsUnavailable(status) || IsRefusal(status)) return message;
  // "127.0.0.1:4711: does not answer" (client/status_client.h); the rest is about the connection.
  return message.find("does not answer") != std::string::npos ? "does not answer" : "unreachable";
}

NodePicture* FindOrAddNode(ClusterPicture* picture, const std::string& name,
                           const std::string& zone) {
  for (NodePicture& node : picture->nodes) {
    if (node.name == name) return &node;
  }
  NodePicture node;
  node.name = name;
  node.zone = zone;
  picture->nodes.push_back(std::move(node));
  return &picture->nodes.back();
}

SegmentPicture* FindOrAddSegment(NodePicture* node, uint32_t pg) {
  for (SegmentPicture& segment : node->segments) {
    if (segment.pg == pg) return &segment;
  }
  node->segments.push_back(SegmentPicture{.pg = pg});
  return &node->segments.back();
}

void AddProcesses(const ClusterState& state, ClusterPicture* picture) {
  for (const NodeState& node : state.nodes) {
    const std::string process(ToString(StateOf(node.process)));
    const pid_t pid = process == "stopped" ? 0 : node.process.pid;
    if (node.is_compute()) continue;  // AddComputeNodes
    NodePicture* shown = FindOrAddNode(picture, node.name, node.zone);
    shown->process = process;
    shown->pid = pid;
    shown->address = node.listen;
  }
}

void AddStorageAnswer(const v1::NodeStatus& answer, NodePicture* node, ClusterPicture* picture) {
  for (const v1::SegmentStatus& status : answer.segments()) {
    SegmentPicture* segment = FindOrAddSegment(node, status.segment().pg());
    segment->state = status.is_damaged() ? "damaged" : "idle";
    segment->scl = status.scl();
    segment->epoch = status.epoch();
    segment->log_bytes = status.log_bytes();
    segment->log_start = status.log_start();
    segment->is_damaged = status.is_damaged();
    if (status.has_rebuild()) {
      const uint64_t per_pg = status.descriptor_().geometry().pages_per_pg();
      const uint64_t done = status.rebuild().next() % std::max<uint64_t>(per_pg, 1);
      segment->rebuilt_percent = static_cast<int>(100 * done / std::max<uint64_t>(per_pg, 1));
      segment->copied_bytes = status.rebuild().bytes_copied();
      segment->state = "rebuilding";
    }
    if (!picture->volume) picture->volume.emplace();
    VolumePicture& volume = *picture->volume;
    const v1::Geometry& geometry = status.descriptor_().geometry();
    volume.id = status.segment().volume();
    volume.epoch = std::max(volume.epoch, status.epoch());
    volume.vdl = std::max(volume.vdl, status.known_vdl());
    volume.page_bytes = geometry.page_bytes();
    volume.segment_bytes = geometry.pages_per_pg() * geometry.page_bytes();
    volume.protection_groups = std::max(volume.protection_groups, geometry.pg_count());
  }
}

// Without a writer, the longest segment of a protection group is the measure of the others.
void FillLagsAmongSegments(ClusterPicture* picture) {
  std::map<uint32_t, uint64_t> longest;
  for (const NodePicture& node : picture->nodes) {
    for (const SegmentPicture& segment : node.segments) {
      longest[segment.pg] = std::max(longest[segment.pg], segment.scl.value_or(0));
    }
  }
  for (NodePicture& node : picture->nodes) {
    for (SegmentPicture& segment : node.segments) {
      if (segment.scl) segment.lag = longest[segment.pg] - *segment.scl;
    }
  }
}

// Whether it streams.
bool AddMember(const v1::PgProgress& pg, const v1::MemberProgress& member,
               ClusterPicture* picture) {
  NodePicture* node = FindOrAddNode(picture, member.node(), member.zone());
  SegmentPicture* segment = FindOrAddSegment(node, pg.pg());
  // The writer gives a member up only after some seconds of silence.
  const bool is_silent = !node->error.empty();
  segment->state = segment->is_damaged                          ? "damaged"
                   : is_silent && member.state() == "streaming" ? "down"
                                                                : member.state();
  if (segment->rebuilt_percent) segment->state = "rebuilding";
  // The segment itself may know of more than it has acknowledged, and the writer of more than the
  // node that no longer answers.
  segment->scl = std::max(segment->scl.value_or(0), member.scl());
  segment->lag = *segment->scl >= pg.last_lsn() ? 0 : member.lag_records();
  // A new writer has not heard of one that was away all the time.
  if (*segment->scl == 0 && member.state() == "down") segment->scl = segment->lag = std::nullopt;
  if (member.state() == "lost") segment->scl = segment->lag = std::nullopt;
  return member.state() == "streaming" && !is_silent;
}

void AddChange(const v1::PgProgress& pg, const v1::ChangeProgress& change,
               ClusterPicture* picture) {
  ChangePicture shown{pg.pg(),         change.from(),    change.to(), change.scl(),
                      change.target(), change.is_held(), {},          0};
  for (const NodePicture& node : picture->nodes) {
    if (node.name != change.to()) continue;
    for (const SegmentPicture& segment : node.segments) {
      if (segment.pg != pg.pg()) continue;
      shown.rebuilt_percent = segment.rebuilt_percent;
      shown.copied_bytes = segment.copied_bytes;
    }
  }
  picture->changes.push_back(std::move(shown));
}

bool IsOfBinlog(const v1::ComputeStatus& status) { return status.role().rfind("binlog-", 0) == 0; }

void AddWriter(const v1::ComputeStatus& status, ClusterPicture* picture) {
  WriterPicture& writer = picture->writer;
  writer.commits = status.commits();
  writer.mirror_trouble = status.mirror().trouble();
  writer.waits = status.waits();
  writer.unacked_bytes = status.unacked_bytes();
  writer.recovery_seconds = status.recovery_seconds();
  writer.archive = status.archive();
  if (IsOfBinlog(status)) {
    picture->binlog = BinlogPicture{status.epoch(), status.head(), status.vcl(), status.vdl()};
    return;
  }
  if (status.phase() != "open" && status.pgs().empty()) return;  // it does not know the volume yet
  if (!picture->volume) picture->volume.emplace();
  VolumePicture& volume = *picture->volume;
  volume = {status.volume(),
            status.epoch(),
            status.vcl(),
            status.head(),
            status.pgmrpl(),
            status.vdl(),
            status.page_bytes(),
            status.segment_bytes(),
            static_cast<uint32_t>(status.pgs_size()),
            true};
  if (!status.pgs().empty()) picture->streaming_members = quorum::kMembers;
  for (const v1::PgProgress& pg : status.pgs()) {
    std::multiset<std::string> streaming;
    for (const v1::MemberProgress& member : pg.members()) {
      if (AddMember(pg, member, picture)) streaming.insert(member.node());
    }
    picture->streaming_members =
        std::min(picture->streaming_members, CountTowardsQuorum(pg, streaming));
    for (const v1::ChangeProgress& change : pg.changes()) AddChange(pg, change, picture);
  }
}

bool IsReader(const v1::ComputeStatus& status) {
  return status.role() == "reader" || status.role() == "binlog-replica";
}

ReaderPicture MakeReader(const ComputeNodeAnswer& answer) {
  ReaderPicture reader;
  if (!answer.status.ok()) return reader;
  const v1::ComputeStatus& status = *answer.status;
  reader.epoch = status.epoch();
  reader.is_connected = status.reader().is_connected();
  reader.published = status.reader().published();
  reader.jumps = status.reader().jumps();
  if (status.reader().has_lag_ms()) reader.lag_ms = status.reader().lag_ms();
  if (status.reader().has_lag_p50_ms()) reader.lag_p50_ms = status.reader().lag_p50_ms();
  if (status.reader().has_lag_p99_ms()) reader.lag_p99_ms = status.reader().lag_p99_ms();
  if (status.reader().has_lag_max_ms()) reader.lag_max_ms = status.reader().lag_max_ms();
  if (status.reader().has_failover()) {
    const v1::FailoverProgress& failover = status.reader().failover();
    reader.failover = {failover.may_lead(), failover.priority(), failover.obstacle()};
  }
  return reader;
}

// The process behind an address; null: not one of ours.
const NodeState* ProcessAt(const std::optional<ClusterState>& state, const std::string& address) {
  if (!state) return nullptr;
  for (const NodeState& node : state->nodes) {
    if (node.listen == address) return &node;
  }
  return nullptr;
}

// `process`: null where it is not one of ours.
void AddComputeNode(const NodeState* process, const ComputeNodeAnswer& answer,
                    ComputePicture* picture) {
  picture->address = answer.address;
  picture->answers = answer.status.ok();
  if (picture->answers) {
    picture->name = answer.status->node();
    picture->role = answer.status->role();
    picture->phase = answer.status->phase();
    picture->detail = answer.status->detail();
  } else {
    picture->error = ShortError(answer.status.status());
  }
  if (process == nullptr) return;
  picture->process = std::string(ToString(StateOf(process->process)));
  picture->pid = picture->process == "stopped" ? 0 : process->process.pid;
  if (picture->name.empty()) picture->name = process->name;
}

// Where all that answer are readers, one that is silent must have been the writer; nullopt: there
// is none.
std::optional<size_t> WriterToShow(const std::vector<ComputeNodeAnswer>& compute) {
  const size_t likely = IndexOfWriter(compute);
  if (!compute[likely].status.ok() || !IsReader(*compute[likely].status)) return likely;
  for (size_t i = 0; i < compute.size(); ++i) {
    if (!compute[i].status.ok()) return i;
  }
  return std::nullopt;
}

void AddComputeNodes(const std::optional<ClusterState>& state,
                     const std::vector<ComputeNodeAnswer>& compute, ClusterPicture* picture) {
  const std::optional<size_t> writer = WriterToShow(compute);
  picture->is_binlog = (state && state->settings.is_binlog()) ||
                       std::any_of(compute.begin(), compute.end(), [](const auto& answer) {
                         return answer.status.ok() && IsOfBinlog(*answer.status);
                       });
  for (size_t i = 0; i < compute.size(); ++i) {
    const NodeState* const process = ProcessAt(state, compute[i].address);
    if (i == writer) {
      AddComputeNode(process, compute[i], &picture->writer);
      if (compute[i].status.ok()) AddWriter(*compute[i].status, picture);
      continue;
    }
    picture->readers.push_back(MakeReader(compute[i]));
    AddComputeNode(process, compute[i], &picture->readers.back());
  }
}

void AddHolds(const std::vector<ComputeNodeAnswer>& compute, ClusterPicture* picture) {
  std::set<std::string> answering;
  for (const ComputeNodeAnswer& answer : compute) {
    if (!answer.status.ok()) continue;
    const std::string& node = answer.status->node();
    answering.insert(node);
    for (const v1::ReadHold& hold : answer.status->read_holds()) {
      picture->holds.push_back({node, hold.client(), hold.statement(), hold.is_running(),
                                hold.read_point(), hold.seconds(), hold.held_bytes()});
    }
  }
  for (const ComputeNodeAnswer& answer : compute) {
    if (!answer.status.ok()) continue;
    for (const v1::FollowerProgress& reader : answer.status->followers()) {
      if (reader.held_seconds() == 0 || answering.count(reader.node()) > 0) continue;
      picture->holds.push_back({.node = reader.node(),
                                .client = {},
                                .statement = {},
                                .read_point = reader.read_point(),
                                .seconds = reader.held_seconds(),
                                .bytes = reader.held_bytes()});
    }
  }
  std::ranges::stable_sort(picture->holds, {}, &HoldPicture::read_point);
}

}  // namespace

absl::Status FirstRefusal(const std::vector<ComputeNodeAnswer>& answers) {
  for (const ComputeNodeAnswer& answer : answers) {
    if (IsRefusal(answer.status.status())) return answer.status.status();
  }
  return absl::OkStatus();
}

std::string DescribeChange(const ChangePicture& change) {
  std::string text =
      Text(change.from, " -> ", change.to, ": SCL ", change.scl, " of ", change.target);
  if (change.rebuilt_percent) {
    text += Text(", pages copied ", *change.rebuilt_percent, " % (", change.copied_bytes >> 20,
                 " MiB)");
  }
  if (change.is_held) text += ", held";
  return text;
}

const ReaderPicture* NextWriter(const ClusterPicture& picture) {
  const ReaderPicture* next = nullptr;
  for (const ReaderPicture& reader : picture.readers) {
    const bool could_lead =
        reader.failover && reader.failover->may_lead && reader.failover->obstacle.empty();
    if (!could_lead) continue;
    if (next == nullptr || std::tie(reader.failover->priority, reader.name) <
                               std::tie(next->failover->priority, next->name)) {
      next = &reader;
    }
  }
  return next;
}

size_t IndexOfWriter(const std::vector<ComputeNodeAnswer>& answers) {
  volume::NewestClaims claims;
  for (const ComputeNodeAnswer& answer : answers) {
    if (!answer.status.ok() || answer.status->region().empty()) continue;
    claims.Learn(VolumeId(answer.status->volume()), rpc::ClaimOf(*answer.status));
  }
  // Every reason outweighs those after it.
  const auto rank = [&claims](const ComputeNodeAnswer& answer) {
    if (!answer.status.ok()) return std::tuple(false, false, uint64_t{0}, false);
    const bool is_writer = !IsReader(*answer.status);
    const bool is_open = is_writer && answer.status->phase() == "open";
    const volume::RegionClaim claim = rpc::ClaimOf(*answer.status);
    const bool is_current = claims.MayRead(VolumeId(answer.status->volume()), claim);
    return std::tuple(is_open && is_current, is_writer && answer.status->phase() != "fenced",
                      is_writer ? claim.epoch.value() : 0, true);
  };
  size_t best = 0;
  for (size_t i = 1; i < answers.size(); ++i) {
    if (rank(answers[i]) > rank(answers[best])) best = i;
  }
  return best;
}

namespace {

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

// `picture`: with the storage nodes that are known.
ClusterPicture Complete(ClusterPicture picture, const std::optional<ClusterState>& state,
                        const std::vector<StorageAnswer>& storage,
                        const std::vector<ComputeNodeAnswer>& compute) {
  for (size_t i = 0; i < storage.size() && i < picture.nodes.size(); ++i) {
    NodePicture& node = picture.nodes[i];
    node.answers = storage[i].ok();
    if (storage[i].ok()) {
      AddStorageAnswer(*storage[i], &node, &picture);
    } else {
      node.error = ShortError(storage[i].status());
    }
  }
  FillLagsAmongSegments(&picture);
  AddComputeNodes(state, compute, &picture);
  AddHolds(compute, &picture);
  picture.refusal = FirstRefusal(compute);
  for (const ComputeNodeAnswer& answer : compute) {
    if (!answer.status.ok() || answer.status->exposure().empty()) continue;
    picture.exposure = Text(answer.status->node(), ": ", answer.status->exposure());
  }
  picture.time_zones = DifferentTimeZones(compute);
  const auto by_zone_and_name = [](const NodePicture& a, const NodePicture& b) {
    return std::tie(a.zone, a.name) < std::tie(b.zone, b.name);
  };
  std::sort(picture.nodes.begin(), picture.nodes.end(), by_zone_and_name);
  return picture;
}

}  // namespace

ClusterPicture MakePicture(const std::optional<ClusterState>& state,
                           const std::vector<StorageAnswer>& storage,
                           const std::vector<ComputeNodeAnswer>& compute) {
  ClusterPicture picture;
  if (state) AddProcesses(*state, &picture);
  return Complete(std::move(picture), state, storage, compute);
}

ClusterPicture MakePicture(std::vector<NodePicture> nodes,
                           const std::vector<StorageAnswer>& storage,
                           const std::vector<ComputeNodeAnswer>& compute) {
  ClusterPicture picture;
  picture.nodes = std::move(nodes);
  return Complete(std::move(picture), std::nullopt, storage, compute);
}

}  // namespace sextant::cli

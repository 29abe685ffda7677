// The cluster's status as JSON, for the console's page and `cluster status --output json`.
#include <nlohmann/json.hpp>
#include <vector>

#include "client/admin/branches.h"
#include "client/admin/cluster_status.h"
#include "client/admin/named_consumers.h"
#include "client/admin/record_log_status.h"
#include "common/base/ids.h"
#include "common/rpc/status_wire.h"

namespace sextant::admin {
namespace {

using Json = nlohmann::ordered_json;

template <typename Value>
Json JsonIf(bool is_known, const Value& value) {
  return is_known ? Json(value) : Json(nullptr);
}

template <typename Item>
Json JsonArray(const std::vector<Item>& items, Json (*convert)(const Item&)) {
  Json array = Json::array();
  for (const Item& item : items) array.push_back(convert(item));
  return array;
}

// Adds the fields of every node after those that `json` has.
Json WithNodeJson(Json json, const NodeView& node) {
  json.update({{"process", node.process},
               {"pid", node.pid},
               {"address", node.address},
               {"answers", node.answers},
               {"error", node.error},
               {"stuck", node.stuck}});
  return json;
}

Json ComputeJson(const ComputeNodeView& node) {
  Json json = WithNodeJson({{"name", node.name}}, node);
  json.update({{"role", node.status.role()},
               {"phase", node.status.phase()},
               {"detail", node.status.detail()}});
  return json;
}

Json WriterJson(const ComputeNodeView& node) {
  const v1::ComputeStatus& status = node.status;
  Json json = ComputeJson(node);
  json.update({{"commits", status.commits()},
               {"waits", status.waits()},
               {"unacked_bytes", status.unacked_bytes()},
               {"recovery_seconds", status.recovery_seconds()}});
  if (rpc::RoleOf(status) == RoleKind::kMirror) json["trouble"] = status.mirror().trouble();
  return json;
}

Json ReaderJson(const ComputeNodeView& node) {
  const v1::ReaderProgress& reader = node.status.reader();
  Json json = ComputeJson(node);
  json.update({{"epoch", node.status.epoch()},
               {"connected", reader.is_connected()},
               {"published", reader.published()},
               {"lag_ms", JsonIf(reader.has_lag_ms(), reader.lag_ms())},
               {"lag_p50_ms", JsonIf(reader.has_lag_p50_ms(), reader.lag_p50_ms())},
               {"lag_p99_ms", JsonIf(reader.has_lag_p99_ms(), reader.lag_p99_ms())},
               {"lag_max_ms", JsonIf(reader.has_lag_max_ms(), reader.lag_max_ms())},
               {"lagging", reader.is_lagging()},
               {"warm_share", JsonIf(reader.has_warm_share(), reader.warm_share())},
               {"jumps", reader.jumps()}});
  const v1::ReaderProgress::Pages& pages = reader.pages();
  json["pages"] = JsonIf(reader.has_pages(), Json{{"pushed_changes", pages.pushed_changes()},
                                                  {"updated", pages.updated()},
                                                  {"invalidated", pages.invalidated()},
                                                  {"fetched", pages.fetched()}});
  if (node.status.is_read_only()) json["read_only"] = true;
  if (reader.has_failover()) {
    json["failover"] = {{"may_lead", reader.failover().may_lead()},
                        {"priority", reader.failover().priority()},
                        {"obstacle", reader.failover().obstacle()}};
  }
  return json;
}

Json SegmentJson(const SegmentView& segment) {
  Json json = {{"pg", segment.pg},
               {"state", segment.state},
               {"scl", segment.scl ? Json(*segment.scl) : Json(nullptr)},
               {"lag", segment.lag ? Json(*segment.lag) : Json(nullptr)},
               {"epoch", segment.status.epoch()},
               {"log_bytes", segment.status.log_bytes()},
               {"log_start", segment.status.log_start()},
               {"damaged", segment.status.is_damaged()}};
  if (segment.rebuilt_percent) json["rebuilt_percent"] = *segment.rebuilt_percent;
  if (segment.seconds_left) json["seconds_left"] = *segment.seconds_left;
  return json;
}

Json StorageNodeJson(const StorageNodeView& node) {
  Json json = WithNodeJson({{"name", node.name}, {"zone", node.zone}}, node);
  json["late_scrub_seconds"] = JsonIf(node.late_scrub_seconds > 0, node.late_scrub_seconds);
  json["repair"] = nullptr;
  if (const std::optional<RepairView> repair = RepairOf(node)) {
    json["repair"] = {{"writer_bytes", repair->from_writer},
                      {"log_bytes", repair->from_peer_logs},
                      {"page_bytes", repair->from_pages}};
  }
  json["segments"] = JsonArray(node.segments, SegmentJson);
  return json;
}

Json ChangeJson(const ChangeView& change) {
  const v1::ChangeProgress& progress = change.progress;
  Json json = {
      {"pg", change.pg},       {"from", progress.from()},     {"to", progress.to()},
      {"scl", progress.scl()}, {"target", progress.target()}, {"held", progress.is_held()}};
  if (change.rebuilt_percent) {
    json["rebuilt_percent"] = *change.rebuilt_percent;
    json["copied_bytes"] = change.copied_bytes;
  }
  if (change.seconds_left) json["seconds_left"] = *change.seconds_left;
  return json;
}

Json CopysetJson(const CopysetView& copyset) {
  return {{"nodes", copyset.nodes},
          {"pgs", copyset.pgs},
          {"streaming_members", copyset.streaming_members}};
}

Json HoldJson(const HoldView& view) {
  const v1::ReadHold& hold = view.hold;
  return {{"node", view.node},
          {"client", hold.client()},
          {"statement", hold.statement()},
          {"running", hold.is_running()},
          {"read_point", hold.read_point()},
          {"seconds", hold.seconds()},
          {"held_bytes", hold.held_bytes()},
          {"work", hold.work()},
          {"progress_seconds", JsonIf(!hold.work().empty(), hold.progress_seconds())}};
}

void AddConsumersJson(const ComputeNodeView& node, Json* list) {
  for (const v1::ChangeConsumer& consumer : node.status.consumers()) {
    list->push_back({{"node", node.name},
                     {"protocol", consumer.protocol()},
                     {"name", consumer.name()},
                     {"user", consumer.user()},
                     {"address", consumer.address()},
                     {"lsn", consumer.lsn()},
                     {"lag_ms", consumer.lag_ms()},
                     {"sent_bytes", consumer.sent_bytes()},
                     {"misfits", consumer.misfits()}});
  }
}

Json VolumeJson(const VolumeView& volume, const v1::ComputeStatus& writer) {
  return {{"id", FormatVolumeId(VolumeId(volume.id))},
          {"epoch", volume.epoch},
          {"vdl", volume.vdl},
          {"vcl", volume.is_from_writer ? writer.vcl() : 0},
          {"head", volume.is_from_writer ? writer.head() : 0},
          {"pgmrpl", volume.is_from_writer ? writer.pgmrpl() : 0},
          {"page_bytes", volume.page_bytes},
          {"segment_bytes", volume.segment_bytes},
          {"protection_groups", volume.protection_groups},
          {"from_writer", volume.is_from_writer}};
}

Json ArchiveJson(const v1::ArchiveProgress& archive) {
  if (archive.to().empty() && archive.trouble().empty()) return nullptr;
  return {{"to", archive.to()},
          {"keep_seconds", archive.keep_seconds()},
          {"lsn", archive.lsn()},
          {"behind_seconds", archive.behind_seconds()},
          {"trouble", archive.trouble()},
          {"doing", archive.doing()},
          {"snapshot_trouble", archive.snapshot_trouble()},
          {"up_to_date", archive.lsn() > 0 && archive.behind_seconds() == 0},
          {"checked_seconds", JsonIf(archive.has_checked_seconds(), archive.checked_seconds())},
          {"timeline", archive.timeline()},
          {"loss", archive.loss()},
          {"is_refused", archive.is_refused()}};
}

Json ClocksJson(const ClockSkew& clocks) {
  Json json = {{"skew_ms", absl::ToDoubleMilliseconds(clocks.skew)},
               {"precision_ms", absl::ToDoubleMilliseconds(clocks.precision)},
               {"warning", clocks.warning}};
  for (const auto& [node, offset] : clocks.offsets) {
    json["offsets_ms"][node] = absl::ToDoubleMilliseconds(offset);
  }
  return json;
}

}  // namespace

nlohmann::ordered_json ClusterJson(const ClusterStatus& cluster) {
  const v1::ComputeStatus& writer = cluster.writer.status;
  Json json;
  json["volume"] = cluster.volume ? VolumeJson(*cluster.volume, writer) : Json(nullptr);
  if (cluster.has_binlog_source()) {
    json["binlog"] = {{"tenure", writer.epoch()},
                      {"head", writer.head()},
                      {"synced", writer.vcl()},
                      {"answered", writer.vdl()}};
  }
  json["writer"] = WriterJson(cluster.writer);
  json["streaming_members"] =
      cluster.streaming_members ? Json(*cluster.streaming_members) : Json(nullptr);
  json["degraded_groups"] = JsonIf(cluster.streaming_members.has_value(), cluster.degraded_groups);
  json["archive"] = ArchiveJson(writer.archive());
  json["raw"] = RawVolumeJson(cluster);
  json["readers"] = JsonArray(cluster.readers, ReaderJson);
  const ComputeNodeView* const next = NextWriter(cluster);
  json["next_writer"] = next != nullptr ? Json(next->name) : Json(nullptr);
  json["nodes"] = JsonArray(cluster.nodes, StorageNodeJson);
  json["other_nodes"] = JsonIf(cluster.has_agents, cluster.other_nodes);
  json["copysets"] = JsonArray(cluster.copysets, CopysetJson);
  json["changes"] = JsonArray(cluster.changes, ChangeJson);
  json["halt"] = cluster.writer.status.halt();
  json["exposure"] = cluster.exposure;
  json["different_time_zones"] = cluster.time_zones;
  json["clocks"] = cluster.clocks ? ClocksJson(*cluster.clocks) : Json(nullptr);
  json["read_holds"] = JsonArray(cluster.holds, HoldJson);
  Json& ended = json["ended_holds"] = Json::array();
  for (const v1::EndedHold& hold : writer.ended_holds()) {
    ended.push_back({{"holder", hold.holder()}, {"seconds", hold.seconds()}});
  }
  json["branch"] = writer.has_branch() ? BranchJson(writer.branch()) : Json(nullptr);
  json["named_consumers"] = NamedConsumersJson(cluster.writer.status);
  Json& consumers = json["consumers"] = Json::array();
  AddConsumersJson(cluster.writer, &consumers);
  for (const ComputeNodeView& reader : cluster.readers) AddConsumersJson(reader, &consumers);
  return json;
}

}  // namespace sextant::admin

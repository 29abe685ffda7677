// The picture as JSON: for the console's page and for `cluster status --json`.
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "client/admin/picture.h"
#include "common/base/ids.h"
#include "common/json/json_text.h"

namespace sextant::cli {
namespace {

using Json = nlohmann::ordered_json;

Json ComputeJson(const ComputePicture& node) {
  return {{"name", node.name},       {"process", node.process}, {"pid", node.pid},
          {"address", node.address}, {"answers", node.answers}, {"error", node.error},
          {"role", node.role},       {"phase", node.phase},     {"detail", node.detail}};
}

Json ReaderJson(const ReaderPicture& reader) {
  const auto known = [](const std::optional<double>& lag) { return lag ? Json(*lag) : Json(); };
  Json json = ComputeJson(reader);
  json.update({{"epoch", reader.epoch},
               {"connected", reader.is_connected},
               {"published", reader.published},
               {"lag_ms", known(reader.lag_ms)},
               {"lag_p50_ms", known(reader.lag_p50_ms)},
               {"lag_p99_ms", known(reader.lag_p99_ms)},
               {"lag_max_ms", known(reader.lag_max_ms)},
               {"jumps", reader.jumps}});
  if (reader.failover) {
    json["failover"] = {{"may_lead", reader.failover->may_lead},
                        {"priority", reader.failover->priority},
                        {"obstacle", reader.failover->obstacle}};
  }
  return json;
}

Json SegmentJson(const SegmentPicture& segment) {
  Json json = {{"pg", segment.pg}, {"state", segment.state}};
  json["scl"] = segment.scl ? Json(*segment.scl) : Json(nullptr);
  json["lag"] = segment.lag ? Json(*segment.lag) : Json(nullptr);
  json["epoch"] = segment.epoch;
  json["log_bytes"] = segment.log_bytes;
  json["log_start"] = segment.log_start;
  json["damaged"] = segment.is_damaged;
  if (segment.rebuilt_percent) json["rebuilt_percent"] = *segment.rebuilt_percent;
  return json;
}

Json NodeJson(const NodePicture& node) {
  Json json = {{"name", node.name},  {"zone", node.zone},       {"process", node.process},
               {"pid", node.pid},    {"address", node.address}, {"answers", node.answers},
               {"error", node.error}};
  json["segments"] = Json::array();
  for (const SegmentPicture& segment : node.segments)
    json["segments"].push_back(SegmentJson(segment));
  return json;
}

Json ChangeJson(const ChangePicture& change) {
  Json json = {{"pg", change.pg},   {"from", change.from},     {"to", change.to},
               {"scl", change.scl}, {"target", change.target}, {"held", change.is_held}};
  if (change.rebuilt_percent) {
    json["rebuilt_percent"] = *change.rebuilt_percent;
    json["copied_bytes"] = change.copied_bytes;
  }
  return json;
}

Json HoldJson(const HoldPicture& hold) {
  return {
      {"node", hold.node},          {"client", hold.client},         {"statement", hold.statement},
      {"running", hold.is_running}, {"read_point", hold.read_point}, {"seconds", hold.seconds},
      {"held_bytes", hold.bytes}};
}

Json VolumeJson(const VolumePicture& volume) {
  return {{"id", FormatVolumeId(VolumeId(volume.id))},
          {"epoch", volume.epoch},
          {"vdl", volume.vdl},
          {"vcl", volume.vcl},
          {"head", volume.head},
          {"pgmrpl", volume.pgmrpl},
          {"page_bytes", volume.page_bytes},
          {"segment_bytes", volume.segment_bytes},
          {"protection_groups", volume.protection_groups},
          {"from_writer", volume.is_from_writer}};
}

Json ArchiveJson(const v1::ArchiveProgress& archive) {
  return {{"to", archive.to()},
          {"keep_seconds", archive.keep_seconds()},
          {"lsn", archive.lsn()},
          {"behind_seconds", archive.behind_seconds()},
          {"trouble", archive.trouble()},
          {"doing", archive.doing()},
          {"snapshot_trouble", archive.snapshot_trouble()},
          {"up_to_date", archive.lsn() > 0 && archive.behind_seconds() == 0},
          {"checked_seconds",
           archive.has_checked_seconds() ? Json(archive.checked_seconds()) : Json(nullptr)},
          {"timeline", archive.timeline()},
          {"loss", archive.loss()},
          {"is_refused", archive.is_refused()}};
}

Json WriterJson(const WriterPicture& writer) {
  Json json = ComputeJson(writer);
  json.update({{"commits", writer.commits},
               {"waits", writer.waits},
               {"unacked_bytes", writer.unacked_bytes},
               {"recovery_seconds", writer.recovery_seconds}});
  if (writer.role == "mirror") json["trouble"] = writer.mirror_trouble;
  return json;
}

}  // namespace

std::string PictureToJson(const ClusterPicture& picture, bool indent) {
  Json json;
  json["volume"] = picture.volume ? VolumeJson(*picture.volume) : Json(nullptr);
  if (picture.binlog) {
    json["binlog"] = {{"tenure", picture.binlog->tenure},
                      {"head", picture.binlog->head},
                      {"synced", picture.binlog->synced},
                      {"answered", picture.binlog->answered}};
  }
  json["writer"] = WriterJson(picture.writer);
  json["streaming_members"] =
      picture.streaming_members < 0 ? Json(nullptr) : Json(picture.streaming_members);
  const v1::ArchiveProgress& archive = picture.writer.archive;
  const bool is_archived = !archive.to().empty() || !archive.trouble().empty();
  json["archive"] = is_archived ? ArchiveJson(archive) : Json(nullptr);
  json["readers"] = Json::array();
  for (const ReaderPicture& reader : picture.readers) json["readers"].push_back(ReaderJson(reader));
  const ReaderPicture* const next = NextWriter(picture);
  json["next_writer"] = next != nullptr ? Json(next->name) : Json(nullptr);
  json["nodes"] = Json::array();
  for (const NodePicture& node : picture.nodes) json["nodes"].push_back(NodeJson(node));
  json["changes"] = Json::array();
  for (const ChangePicture& change : picture.changes) json["changes"].push_back(ChangeJson(change));
  json["exposure"] = picture.exposure;
  json["different_time_zones"] = picture.time_zones;
  json["read_holds"] = Json::array();
  for (const HoldPicture& hold : picture.holds) json["read_holds"].push_back(HoldJson(hold));
  // Names and statements are what somebody made them.
  return JsonText(json, indent ? 2 : -1);
}

}  // namespace sextant::cli

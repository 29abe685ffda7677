// See record_log_status.h.
#include "client/admin/record_log_status.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

namespace sextant::admin {
namespace {

nlohmann::ordered_json RecordLogJson(const v1::RecordLogProgress& log) {
  auto cursors = nlohmann::ordered_json::array();
  for (const v1::RecordLogProgress::Cursor& cursor : log.cursors()) {
    const CursorLag lag = LagOf(log, cursor);
    cursors.push_back({{"name", cursor.name()},
                       {"position", cursor.position()},
                       {"behind", lag.behind},
                       {"trimmed", lag.trimmed}});
  }
  return {{"name", log.name()}, {"term", log.term()},   {"start", log.start()},
          {"end", log.end()},   {"bytes", log.bytes()}, {"cursors", std::move(cursors)}};
}

}  // namespace

// A summary that tells of trouble has no read point.
const ComputeNodeView* ReporterOfLogs(const ClusterStatus& cluster) {
  const ComputeNodeView* best = cluster.writer.status.has_raw() ? &cluster.writer : nullptr;
  for (const ComputeNodeView& node : cluster.readers) {
    if (!node.status.has_raw()) continue;
    if (best == nullptr || node.status.raw().read_point() > best->status.raw().read_point()) {
      best = &node;
    }
  }
  return best;
}

CursorLag LagOf(const v1::RecordLogProgress& log, const v1::RecordLogProgress::Cursor& cursor) {
  return {.behind = log.end() - std::min(log.end(), cursor.position()),
          .trimmed = log.start() - std::min(log.start(), cursor.position())};
}

nlohmann::ordered_json RawVolumeJson(const ClusterStatus& cluster) {
  using LogsJson = nlohmann::ordered_json;
  const ComputeNodeView* const node = ReporterOfLogs(cluster);
  if (node == nullptr) return nullptr;
  const v1::RawVolumeProgress& raw = node->status.raw();
  LogsJson logs = LogsJson::array();
  for (const v1::RecordLogProgress& log : raw.logs()) logs.push_back(RecordLogJson(log));
  const bool is_read = raw.trouble().empty();
  return {{"node", node->name},
          {"trouble", raw.trouble()},
          {"read_point", is_read ? LogsJson(raw.read_point()) : LogsJson()},
          {"log_count", is_read ? LogsJson(raw.log_count()) : LogsJson()},
          {"logs", std::move(logs)}};
}

}  // namespace sextant::admin

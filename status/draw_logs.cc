// See draw_logs.h. The logs and cursors that need attention come first, because few are shown.
#include "status/draw_logs.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "client/admin/record_log_status.h"
#include "common/base/format.h"
#include "common/base/message_parts.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

using ShownLog = v1::RecordLogProgress;
using Urgency = std::pair<uint64_t, uint64_t>;

constexpr size_t kShownLogs = 5;
constexpr size_t kShownCursors = 3;  // of each log

Urgency UrgencyOfCursor(const ShownLog& log, const ShownLog::Cursor& cursor) {
  const admin::CursorLag lag = admin::LagOf(log, cursor);
  return {lag.trimmed, lag.behind};
}

Urgency UrgencyOfLog(const ShownLog& log) {
  Urgency most;
  for (const ShownLog::Cursor& cursor : log.cursors()) {
    most = std::max(most, UrgencyOfCursor(log, cursor));
  }
  return most;
}

template <typename Items, typename UrgencyOf>
auto MostUrgent(const Items& items, size_t count, UrgencyOf urgency_of) {
  std::vector<const typename Items::value_type*> shown;
  shown.reserve(items.size());
  for (const auto& item : items) shown.push_back(&item);
  std::ranges::stable_sort(shown, std::greater(),
                           [&urgency_of](const auto* item) { return urgency_of(*item); });
  shown.resize(std::min(count, shown.size()));
  return shown;
}

void DrawCursor(const ShownLog& log, const ShownLog::Cursor& cursor, Canvas* out) {
  const admin::CursorLag lag = admin::LagOf(log, cursor);
  out->Add(
      Text("         cursor ", cursor.name(), "  ",
           lag.behind == 0 ? "at the end" : Counted(lag.behind, "record", "records") + " behind"));
  if (lag.trimmed > 0) out->Add(Text(", ", lag.trimmed, " of them trimmed"), Tone::kBad);
  out->EndLine();
}

void DrawRecordLog(const ShownLog& log, Canvas* out) {
  out->Add(Text("log      ", log.name(), "  start ", log.start(), "  end ", log.end(), "  ",
                SizeText(log.bytes())));
  out->EndLine();
  const auto shown = MostUrgent(log.cursors(), kShownCursors, [&log](const auto& cursor) {
    return UrgencyOfCursor(log, cursor);
  });
  for (const ShownLog::Cursor* cursor : shown) DrawCursor(log, *cursor, out);
  if (const size_t hidden = log.cursors().size() - shown.size(); hidden > 0) {
    out->AddNote(Counted(hidden, "more cursor is", "more cursors are") + " not shown");
  }
}

}  // namespace

void DrawRecordLogs(const admin::ClusterStatus& cluster, Canvas* out) {
  const admin::ComputeNodeView* const node = admin::ReporterOfLogs(cluster);
  if (node == nullptr) return;
  const v1::RawVolumeProgress& raw = node->status.raw();
  out->Add("engine   raw, ");
  if (!raw.trouble().empty()) {
    return out->Add("record logs unknown", Tone::kWarning).Add(": " + raw.trouble()).EndLine();
  }
  out->Add(Counted(raw.log_count(), "record log", "record logs"));
  const auto shown = MostUrgent(raw.logs(), kShownLogs, UrgencyOfLog);
  if (raw.log_count() > shown.size()) {
    out->Add(Text(", ", raw.log_count() - shown.size(), " not shown: see `sextant log list`"));
  }
  out->EndLine();
  for (const ShownLog* log : shown) DrawRecordLog(*log, out);
}

}  // namespace sextant::cli

// See log_list.h.
#include "cli/log/log_list.h"

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/base/byte_size.h"
#include "common/base/format.h"
#include "common/base/text.h"
#include "common/volume/setting_owner.h"
#include "status/table.h"

namespace sextant::cli {
namespace {

// The records that a forced trim or the retention has discarded before the cursor's consumer read
// them.
uint64_t MissedRecords(const client::LogFacts& log, const client::LogFacts::Cursor& cursor) {
  return log.start - std::min(log.start, cursor.position);
}

std::string HeldByText(const std::string& held_by) {
  if (held_by.empty()) return "-";
  return held_by == volume::kDormantRetention ? held_by : "cursor " + held_by;
}

TextRow RetentionRow(const client::LogFacts& log) {
  const client::Retention& limits = log.retention;
  return {log.name,
          limits.max_age == absl::ZeroDuration() ? "-" : absl::FormatDuration(limits.max_age),
          limits.max_bytes == 0 ? "-" : FormatByteSize(limits.max_bytes),
          limits.passes_cursors ? "yes" : "no", HeldByText(log.held_by)};
}

nlohmann::ordered_json RetentionJson(const client::LogFacts& log) {
  if (!log.retention.has_limit()) return nullptr;
  return {{"max_age_ms", absl::ToInt64Milliseconds(log.retention.max_age)},
          {"max_bytes", log.retention.max_bytes},
          {"past_cursors", log.retention.passes_cursors},
          {"held_by",
           log.held_by.empty() ? nlohmann::ordered_json() : nlohmann::ordered_json(log.held_by)}};
}

}  // namespace

std::string LogTables(const std::vector<client::LogFacts>& logs) {
  if (logs.empty()) return "There are no logs. `sextant log append NAME` creates one.\n";
  std::vector<TextRow> rows = {{"LOG", "START", "END", "RECORDS", "SIZE", "TERM"}};
  std::vector<TextRow> cursors = {{"LOG", "CURSOR", "POSITION", "BEHIND"}};
  std::vector<TextRow> limits = {{"LOG", "MAX AGE", "MAX SIZE", "PAST CURSORS", "HELD BY"}};
  for (const client::LogFacts& log : logs) {
    if (log.retention.has_limit()) limits.push_back(RetentionRow(log));
    rows.push_back({log.name, Text(log.start), Text(log.end), Text(log.end - log.start),
                    SizeText(log.bytes), log.is_shared ? "shared" : Text(log.term)});
    for (const client::LogFacts::Cursor& cursor : log.cursors) {
      const uint64_t missed = MissedRecords(log, cursor);
      cursors.push_back(
          {log.name, cursor.name, Text(cursor.position),
           Text(log.end - cursor.position, missed > 0 ? Text(" (", missed, " trimmed)") : "")});
    }
  }
  return AlignedRows(rows) + (cursors.size() > 1 ? "\n" + AlignedRows(cursors) : "") +
         (limits.size() > 1 ? "\n" + AlignedRows(limits) : "");
}

nlohmann::ordered_json LogsJson(const std::vector<client::LogFacts>& logs) {
  using Json = nlohmann::ordered_json;
  Json all = Json::array();
  for (const client::LogFacts& log : logs) {
    Json cursors = Json::array();
    for (const client::LogFacts::Cursor& cursor : log.cursors) {
      cursors.push_back({{"name", cursor.name},
                         {"position", cursor.position},
                         {"behind", log.end - cursor.position},
                         {"trimmed", MissedRecords(log, cursor)}});
    }
    all.push_back({{"name", log.name},
                   {"start", log.start},
                   {"end", log.end},
                   {"records", log.end - log.start},
                   {"bytes", log.bytes},
                   {"term", log.term},
                   {"shared", log.is_shared},
                   {"retention", RetentionJson(log)},
                   {"cursors", std::move(cursors)}});
  }
  return {{"logs", std::move(all)}};
}

}  // namespace sextant::cli

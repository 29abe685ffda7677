// See log_list.h.
#include "cli/log/log_list.h"

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/status/table.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

// The records that a forced trim has discarded before the cursor's consumer read them.
uint64_t MissedRecords(const client::LogFacts& log, const client::LogFacts::Cursor& cursor) {
  return log.start - std::min(log.start, cursor.position);
}

}  // namespace

std::string LogTables(const std::vector<client::LogFacts>& logs) {
  if (logs.empty()) return "There are no logs. `sextant log append NAME` creates one.\n";
  std::vector<TextRow> rows = {{"LOG", "START", "END", "RECORDS", "SIZE", "TERM"}};
  std::vector<TextRow> cursors = {{"LOG", "CURSOR", "POSITION", "BEHIND"}};
  for (const client::LogFacts& log : logs) {
    rows.push_back({log.name, Text(log.start), Text(log.end), Text(log.end - log.start),
                    RoundedSize(log.bytes), log.is_shared ? "shared" : Text(log.term)});
    for (const client::LogFacts::Cursor& cursor : log.cursors) {
      const uint64_t missed = MissedRecords(log, cursor);
      cursors.push_back(
          {log.name, cursor.name, Text(cursor.position),
           Text(log.end - cursor.position, missed > 0 ? Text(" (", missed, " trimmed)") : "")});
    }
  }
  return AlignedRows(rows) + (cursors.size() > 1 ? "\n" + AlignedRows(cursors) : "");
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
                   {"cursors", std::move(cursors)}});
  }
  return {{"logs", std::move(all)}};
}

}  // namespace sextant::cli

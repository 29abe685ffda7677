// See postgres_status.h.
#include "cli/command/postgres_status.h"

#include <iostream>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cli/command/context.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "postgres/periods.h"

namespace sextant::cli {
namespace {

absl::StatusOr<nlohmann::ordered_json> PostgresStatusJson(postgres::Store* store) {
  ASSIGN_OR_RETURN(const postgres::Stored stored, store->LoadExisting());
  ASSIGN_OR_RETURN(const auto ranges, postgres::RestorableTimes(store, stored));
  ASSIGN_OR_RETURN(const std::vector<std::string> newer_names, store->NewerNames(stored));
  const postgres::ServerCatalog& catalog = stored.catalog.value();
  const postgres::Generation& current = catalog.current();
  const postgres::WalChunk last = stored.last.value_or(postgres::WalChunk());
  nlohmann::ordered_json json = {{"name", store->name()},
                                 {"version", current.major_version},
                                 {"system_id", Text(current.system_id)},
                                 {"timeline", last.timeline},
                                 {"awaited_timeline", nullptr},
                                 {"fenced_timeline", nullptr},
                                 {"wal_end", postgres::LsnText(last.end())},
                                 {"wal_bytes", stored.wal_bytes},
                                 {"restorable", nullptr},
                                 {"earlier_restorable", nlohmann::ordered_json::array()},
                                 {"backups", nlohmann::ordered_json::array()},
                                 {"newer_names", newer_names}};
  if (catalog.restored_timeline > last.timeline) {
    json["awaited_timeline"] = catalog.restored_timeline;
  } else if (last.timeline != 0 && catalog.fenced_timeline >= last.timeline) {
    json["fenced_timeline"] = catalog.fenced_timeline;
  }
  for (const postgres::TimeRange& range : ranges) {
    const nlohmann::ordered_json times = {{"from", UtcText(range.from, 6)},
                                          {"to", UtcText(range.to, 6)}};
    if (range.to == last.sent) {
      json["restorable"] = times;
    } else {
      json["earlier_restorable"].push_back(times);
    }
  }
  for (const postgres::Generation& generation : catalog.generations) {
    for (const postgres::BaseBackup& backup : generation.backups) {
      json["backups"].push_back({{"id", backup.id},
                                 {"time", UtcText(backup.time, 6)},
                                 {"version", generation.major_version},
                                 {"timeline", backup.timeline},
                                 {"end", postgres::LsnText(backup.end)},
                                 {"bytes", backup.bytes}});
    }
  }
  return json;
}

void PrintPostgresStatusLines(const nlohmann::ordered_json& json) {
  const auto text = [](const nlohmann::ordered_json& value) {
    return value.is_string() ? value.get<std::string>() : Text(value.get<uint64_t>());
  };
  std::cout << "server      " << text(json["name"]) << ": PostgreSQL " << text(json["version"])
            << ", system identifier " << text(json["system_id"]) << "\nWAL         timeline "
            << text(json["timeline"]) << " up to " << text(json["wal_end"]) << ", "
            << SizeText(json["wal_bytes"].get<uint64_t>()) << " stored\n";
  if (const auto& awaited = json["awaited_timeline"]; !awaited.is_null()) {
    std::cout << "fenced      until the restored server with timeline " << text(awaited)
              << " is attached\n";
  }
  if (!json["fenced_timeline"].is_null()) {
    std::cout << "fenced      until a promoted standby is attached\n";
  }
  const auto& range = json["restorable"];
  std::cout << "restorable  "
            << (range.is_null() ? "no: there is no usable base backup"
                                : Text("from ", text(range["from"]), " to ", text(range["to"])))
            << "\n";
  for (const auto& earlier : json["earlier_restorable"]) {
    std::cout << "earlier     " << text(earlier["from"]) << " to " << text(earlier["to"]) << "\n";
  }
  for (const auto& backup : json["backups"]) {
    std::cout << "backup      " << text(backup["id"]) << " of " << text(backup["time"])
              << ", PostgreSQL " << text(backup["version"]) << ", timeline "
              << text(backup["timeline"]) << ", " << SizeText(backup["bytes"].get<uint64_t>())
              << " before compression\n";
  }
  for (const auto& name : json["newer_names"]) {
    std::cout << "warning     --name " << text(name) << " has later WAL of this server\n";
  }
}

}  // namespace

absl::Status PrintPostgresStatus(postgres::Store* store, bool as_json) {
  ASSIGN_OR_RETURN(const nlohmann::ordered_json json, PostgresStatusJson(store));
  if (as_json) {
    PrintJson(json);
  } else {
    PrintPostgresStatusLines(json);
  }
  return absl::OkStatus();
}

}  // namespace sextant::cli

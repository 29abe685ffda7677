// See archive_list.h.
#include "cli/operations/backup/archive_list.h"

#include <algorithm>
#include <iostream>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agent/client/catalog_archive.h"
#include "backup/shards/archived_shards.h"
#include "backup/store/name_mark.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

using backup::Archive;
using backup::Branch;
using backup::FormatTimeline;
using backup::Hole;
using backup::Inventory;
using backup::Snapshot;
using backup::Window;
using Json = nlohmann::ordered_json;

// The archive of an idle database is up to ten seconds behind the others.
constexpr absl::Duration kUsualSpread = absl::Minutes(1);

std::string StateOfSnapshot(const Archive& archive, const Inventory& inventory,
                            const Snapshot& snapshot) {
  if (!snapshot.is_whole) return "UNFINISHED: cut off, or being made";
  if (const auto lost = inventory.missing_pages.find(snapshot.id);
      lost != inventory.missing_pages.end()) {
    return Text("DAMAGED ", lost->second, " is missing or cannot be read");
  }
  const bool is_judged = snapshot.is_verified || snapshot.is_damaged;
  if (!is_judged) return "NOT PROVED yet";
  const auto report = archive.Get(backup::FolderOf(snapshot.id) +
                                  (snapshot.is_damaged ? backup::kDamaged : backup::kVerified));
  return Text(snapshot.is_damaged ? "DAMAGED " : "proved ",
              report.ok() ? *report : std::string(View(report.status().message())));
}

// To the microsecond: the whole second before the first commit cannot be restored.
std::string TimesOfWindow(const Window& window) {
  return Text("from ", UtcText(absl::FromUnixMicros(window.first_us), 6), " to ",
              UtcText(absl::FromUnixMicros(window.last_us), 6));
}

std::string WindowText(const Window& window) {
  return Text("any commit ", TimesOfWindow(window), " (LSN ", window.first, " to ", window.last,
              ")", window.is_verified ? "" : "  NOT PROVED yet");
}

std::string HoleText(const Hole& hole) {
  std::string text = Text("HOLE: the log between LSN ", hole.after, " and ", hole.before,
                          " is missing or damaged");
  if (hole.log_through == Lsn()) return text;
  return Text(text, "; the log after it, through LSN ", hole.log_through,
              ", cannot be restored without it");
}

Json WindowsJson(const std::vector<Window>& windows) {
  Json list = Json::array();
  for (const Window& window : windows) {
    list.push_back({{"first_lsn", window.first.value()},
                    {"last_lsn", window.last.value()},
                    {"first_time", UtcText(absl::FromUnixMicros(window.first_us))},
                    {"last_time", UtcText(absl::FromUnixMicros(window.last_us))},
                    {"first_time_us", window.first_us},
                    {"last_time_us", window.last_us},
                    {"proved", window.is_verified}});
  }
  return list;
}

Json LsnOrNull(Lsn lsn) { return lsn == Lsn() ? Json(nullptr) : Json(lsn.value()); }

template <typename Pointer>
ShardedArchive WithItsShards(size_t first, const std::vector<Pointer>& archives,
                             const std::vector<Inventory>& inventories) {
  ShardedArchive whole{.first = archives[first]->volume(), .windows = inventories[first].windows};
  std::set<size_t> numbers = {0};
  for (size_t i = 0; i < archives.size(); ++i) {
    const std::optional<backup::ShardMark> mark = backup::ShardMarkOf(*archives[i]);
    if (!mark || mark->first != whole.first) continue;
    numbers.insert(mark->number);
    whole.windows = backup::WindowsWithShard(whole.windows, *mark, inventories[i].windows);
  }
  whole.shards = *numbers.rbegin() + 1;
  if (numbers.size() < whole.shards) whole.windows.clear();
  return whole;
}

int64_t EndOfWindows(const std::vector<Window>& windows) {
  return windows.empty() ? 0 : windows.back().last_us;
}

}  // namespace

void PrintArchive(const Archive& archive, const Inventory& inventory) {
  std::cout << "archive of volume " << FormatVolumeId(archive.volume()) << ", ";
  if (const std::optional<backup::ShardMark> mark = backup::ShardMarkOf(archive)) {
    std::cout << "shard " << mark->number << " of " << FormatVolumeId(mark->first) << ", ";
  }
  std::cout << SizeText(inventory.bytes);
  const std::string database = backup::DatabaseNameOf(archive);
  if (!database.empty()) std::cout << ", database " << database;
  if (inventory.timeline) std::cout << ", timeline " << FormatTimeline(*inventory.timeline);
  std::cout << "\n";
  for (const Window& window : inventory.windows) {
    std::cout << "  " << WindowText(window) << "\n";
    for (const Hole& hole : inventory.holes) {
      if (hole.after == window.last) std::cout << "  " << HoleText(hole) << "\n";
    }
  }
  for (const backup::StepNote& note : inventory.catalog.steps) {
    if (!note.step.is_back()) continue;
    std::cout << "  clock SET BACK after LSN " << note.step.after << " from "
              << UtcText(absl::FromUnixMicros(note.step.from_us)) << " to "
              << UtcText(absl::FromUnixMicros(note.step.to_us))
              << ": times that it skipped or repeated are refused\n";
  }
  for (const Snapshot& snapshot : inventory.catalog.snapshots) {
    std::cout << "  snapshot " << UtcText(absl::FromUnixMicros(snapshot.id.time_us)) << "  LSN "
              << snapshot.id.lsn << "  " << SizeText(snapshot.bytes()) << "  "
              << StateOfSnapshot(archive, inventory, snapshot) << "\n";
  }
  for (const backup::LogChunk& piece : inventory.catalog.damaged) {
    std::cout << "  log DAMAGED between LSN " << piece.after << " and " << piece.through << ": "
              << archive.PathOf(backup::NameOf(piece)) << "\n";
  }
  for (const Branch& branch : inventory.branches) {
    std::cout << "  branch " << FormatTimeline(branch.timeline) << ": commits "
              << (branch.fork == Lsn() ? "" : Text("after LSN ", branch.fork, " "))
              << "through LSN " << branch.last
              << " that the current timeline does not have; `restore --timeline` reaches them\n";
    for (const Window& window : branch.windows) std::cout << "    " << WindowText(window) << "\n";
  }
}

Json ArchiveToJson(const Archive& archive, const Inventory& inventory) {
  Json json = {{"volume", FormatVolumeId(archive.volume())}, {"stored_bytes", inventory.bytes}};
  if (const std::optional<backup::ShardMark> mark = backup::ShardMarkOf(archive)) {
    json["shard"] = {{"number", mark->number}, {"of", FormatVolumeId(mark->first)}};
  }
  const std::string database = backup::DatabaseNameOf(archive);
  json["database"] = database.empty() ? Json(nullptr) : Json(database);
  json["timeline"] = inventory.timeline ? Json(FormatTimeline(*inventory.timeline)) : Json(nullptr);
  json["trouble"] = std::string(inventory.doubt.message());
  json["reaches"] = WindowsJson(inventory.windows);
  json["holes"] = Json::array();
  for (const Hole& hole : inventory.holes) {
    json["holes"].push_back({{"after_lsn", hole.after.value()},
                             {"before_lsn", hole.before.value()},
                             {"log_through_lsn", LsnOrNull(hole.log_through)}});
  }
  json["snapshots"] = Json::array();
  for (const Snapshot& snapshot : inventory.catalog.snapshots) {
    json["snapshots"].push_back({{"lsn", snapshot.id.lsn.value()},
                                 {"time", UtcText(absl::FromUnixMicros(snapshot.id.time_us))},
                                 {"stored_bytes", snapshot.bytes()},
                                 {"proved", snapshot.is_verified},
                                 {"state", StateOfSnapshot(archive, inventory, snapshot)}});
  }
  json["damaged_log"] = Json::array();
  for (const backup::LogChunk& piece : inventory.catalog.damaged) {
    json["damaged_log"].push_back(
        {{"after_lsn", piece.after.value()}, {"through_lsn", piece.through.value()}});
  }
  json["branches"] = Json::array();
  for (const Branch& branch : inventory.branches) {
    json["branches"].push_back({{"timeline", FormatTimeline(branch.timeline)},
                                {"fork_lsn", LsnOrNull(branch.fork)},
                                {"last_lsn", branch.last.value()},
                                {"reaches", WindowsJson(branch.windows)}});
  }
  return json;
}

std::vector<ShardedArchive> FindShardedArchives(
    const std::vector<std::unique_ptr<Archive>>& archives,
    const std::vector<Inventory>& inventories) {
  std::vector<ShardedArchive> found;
  for (size_t first = 0; first < archives.size(); ++first) {
    ShardedArchive whole = WithItsShards(first, archives, inventories);
    if (whole.shards > 1) found.push_back(std::move(whole));
  }
  return found;
}

ArchiveEnd EndOfArchive(const backup::ArchivedShards& archives) {
  std::vector<const Archive*> shards = {archives.first.get()};
  for (const auto& [volume, other] : archives.others) shards.push_back(other.get());
  ArchiveEnd end;
  std::vector<Inventory> inventories;
  for (const Archive* const shard : shards) {
    // The restore may not need the object that cannot be read, and otherwise reports it.
    inventories.push_back(backup::TakeInventory(*shard).value_or(Inventory()));
    end.newest_us = std::max(end.newest_us, EndOfWindows(inventories.back().windows));
  }
  end.whole_us = EndOfWindows(WithItsShards(0, shards, inventories).windows);
  return end;
}

void WarnOfEarlyEnd(const std::string& database, const ArchiveEnd& end) {
  if (absl::Microseconds(end.newest_us - end.whole_us) <= kUsualSpread) return;
  std::cerr << "warning: the archive of " << database
            << (end.whole_us == 0
                    ? " may end early: `sextant backup list` shows what it has"
                    : " already ends at " + UtcText(absl::FromUnixMicros(end.whole_us), 6))
            << "\n";
}

int64_t TimeReached(const ArchiveEnd& end, const backup::RestorePoint& moment) {
  return moment.is_now() ? end.whole_us : moment.time_us;
}

std::string ReachedText(const std::string& database, int64_t time_us) {
  return Text("restored the data of ", database,
              time_us == 0 ? "" : " as of " + UtcText(absl::FromUnixMicros(time_us), 6), "\n");
}

void PrintShardedArchive(const ShardedArchive& archive) {
  std::cout << "database of volume " << FormatVolumeId(archive.first) << ", with " << archive.shards
            << " shards in the target\n";
  for (const Window& window : archive.windows) {
    std::cout << "  any time " << TimesOfWindow(window)
              << (window.is_verified ? "" : "  NOT PROVED yet") << "\n";
  }
  if (archive.windows.empty()) std::cout << "  no time that the archives of all shards have\n";
}

Json ShardedArchiveToJson(const ShardedArchive& archive) {
  Json reaches = WindowsJson(archive.windows);
  for (Json& reach : reaches) {
    reach.erase("first_lsn");
    reach.erase("last_lsn");
  }
  return {{"volume", FormatVolumeId(archive.first)},
          {"shards", archive.shards},
          {"reaches", std::move(reaches)}};
}

absl::StatusOr<Json> ArchivedClustersJson(const std::shared_ptr<backup::ObjectStore>& store,
                                          const std::string& key_file) {
  ASSIGN_OR_RETURN(const backup::Sealer sealer, backup::Sealer::Make(key_file));
  ASSIGN_OR_RETURN(const std::vector<uint64_t> clusters, fleet::ListArchivedClusters(store.get()));
  Json list = Json::array();
  for (const uint64_t cluster : clusters) {
    const auto newest = fleet::CatalogArchive(store, sealer, cluster).Find(0);
    Json json = {{"cluster", fleet::FormatClusterId(cluster)},
                 {"trouble", std::string(newest.status().message())}};
    if (newest.ok()) {
      json["changed"] = UtcText(absl::FromUnixMicros(newest->time_us));
      for (const fleet::DatabaseRecord& database : newest->catalog.databases()) {
        json["databases"][database.name()] = FormatVolumeId(VolumeId(database.volume()));
      }
    }
    list.push_back(std::move(json));
  }
  return list;
}

void PrintArchivedClusters(const Json& clusters) {
  for (const Json& cluster : clusters) {
    std::cout << "catalog of cluster " << cluster.value("cluster", "");
    if (!cluster.contains("databases")) {
      std::cout << " cannot be read: " << cluster.value("trouble", "") << "\n";
      continue;
    }
    std::cout << ", last changed " << cluster.value("changed", "") << "\n";
    for (const auto& database : cluster["databases"].items()) {
      std::cout << "  " << database.value().get<std::string>() << "  " << database.key() << "\n";
    }
  }
}

void WarnOfArchive(const Inventory& inventory) {
  const std::vector<Window>& windows = inventory.windows;
  if (!inventory.doubt.ok()) {
    std::cerr << "warning: " << View(inventory.doubt.message()) << "\n";
  } else if (!inventory.holes.empty() && inventory.holes.back().after == windows.back().last) {
    std::cerr
        << "warning: the newest commits of the archive come after a hole, and cannot be restored\n";
  } else if (windows.empty() || !windows.back().is_verified) {
    std::cerr << "warning: the newest part of the archive is not verified: do not rely on it\n";
  }
}

void WarnOfBranch(const Archive& archive, const backup::RestorePoint& moment, Lsn restored) {
  const std::optional<backup::History> history = archive.history();
  if (!history) return;
  const backup::ArchiveCatalog all = archive.all();
  for (const backup::LogChunk& piece : all.log) {
    const Lsn after = std::max(piece.after, history->EndOf(piece.timeline()).value_or(Lsn()));
    // A restore by time that ends at a fork may have been meant for the commits after it.
    const bool is_meant = moment.time_us != 0 ? restored == after && after < piece.through
                                              : after < moment.lsn && moment.lsn <= piece.through;
    if (!is_meant || history->EndOf(piece.timeline()) >= piece.through) continue;
    std::cerr << "warning: this is the state of timeline " << FormatTimeline(history->timeline)
              << ". That point may also lie on another branch, which `--timeline "
              << FormatTimeline(piece.timeline()) << "` restores\n";
    return;
  }
}

}  // namespace sextant::cli

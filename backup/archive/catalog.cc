// See catalog.h.
#include "backup/archive/catalog.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/time/time.h"
#include "common/base/text.h"

namespace sextant::backup {
namespace {

std::string TimeText(int64_t time_us) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMicros(time_us),
                          absl::UTCTimeZone());
}

bool IsAfterBegin(const SnapshotId& id, const RestorePoint& moment) {
  return moment.is_now() ||
         (moment.time_us != 0 ? id.time_us <= moment.time_us : id.lsn <= moment.lsn);
}

bool Reaches(const Chain& chain, const RestorePoint& moment) {
  return moment.is_now() ||
         (moment.time_us != 0 ? chain.time_us >= moment.time_us : chain.reach >= moment.lsn);
}

// Without the log that lies wholly above the moment.
std::vector<LogChunk> Needed(std::vector<LogChunk> log, const RestorePoint& moment) {
  if (moment.is_now()) return log;
  const auto end = std::find_if(log.begin(), log.end(), [&](const LogChunk& chunk) {
    return moment.time_us != 0 ? chunk.time_us > moment.time_us : chunk.through >= moment.lsn;
  });
  if (end != log.end()) log.erase(std::next(end), log.end());
  return log;
}

// `note` is that chunk, but for its size. It may be gone.
void SetAside(const LogChunk& note, Catalog* catalog) {
  const auto chunk = std::ranges::find_if(catalog->log, [&note](const LogChunk& each) {
    return each.after == note.after && NameOf(each) == NameOf(note);
  });
  const bool is_there = chunk != catalog->log.end();
  catalog->damaged.push_back(is_there ? *chunk : note);
  if (is_there) catalog->log.erase(chunk);
}

absl::Status NoRoute(const Catalog& catalog) {
  std::string windows;
  for (const Window& window : Windows(catalog)) {
    windows += Text(windows.empty() ? "" : ", and ", "LSN ", window.first, " to ", window.last,
                    " (", TimeText(window.first_us), " to ", TimeText(window.last_us), ")");
  }
  return absl::OutOfRangeError(
      windows.empty() ? "the archive holds no complete snapshot yet"
                      : Text("the archive does not cover that point in time: it holds ", windows));
}

// The newest commit that any object bears witness to.
Lsn NewestKnown(const Catalog& catalog) {
  Lsn newest = catalog.snapshots.empty() ? Lsn() : catalog.snapshots.back().id.lsn;
  for (const LogChunk& chunk : catalog.log) newest = std::max(newest, chunk.through);
  for (const LogChunk& chunk : catalog.damaged) newest = std::max(newest, chunk.through);
  return newest;
}

absl::Status StopsShort(Lsn reach, Lsn newest) {
  return absl::DataLossError(
      Text("the newest state cannot be restored: the log after LSN ", reach,
           " is missing or damaged, and the archive continues to LSN ", newest,
           ". A running writer closes the hole with a new snapshot. `--as-of ", reach,
           "` restores the last state before the hole, and `sextant backup list` shows the rest"));
}

// Untagged objects may be of any history, so tagged log is better applied to a tagged snapshot.
bool LeadsFromUntaggedToTagged(const Route& route) {
  bool is_untagged = route.snapshot.id.tag == 0;
  for (const LogChunk& chunk : route.log) {
    if (is_untagged && chunk.tag != 0) return true;
    is_untagged = chunk.tag == 0;
  }
  return false;
}

}  // namespace

uint64_t Snapshot::bytes() const {
  uint64_t bytes = 0;
  for (const StoredObject& object : objects) bytes += object.bytes;
  return bytes;
}

uint64_t Catalog::bytes() const {
  uint64_t bytes = 0;
  for (const LogChunk& chunk : log) bytes += chunk.bytes;
  for (const LogChunk& chunk : damaged) bytes += chunk.bytes;
  for (const Snapshot& snapshot : snapshots) bytes += snapshot.bytes();
  return bytes;
}

Catalog MakeCatalog(const std::vector<StoredObject>& objects) {
  Catalog catalog;
  std::map<SnapshotId, Snapshot> snapshots;
  std::vector<LogChunk> notes;  // of damage; without sizes
  for (const StoredObject& object : objects) {
    std::optional<ParsedName> parsed = ParseName(object.name);
    if (!parsed) continue;
    if (parsed->is_half) {
      catalog.halves.push_back({object.name, parsed->timeline().epoch});
    } else if (parsed->history) {
      catalog.histories.push_back(*parsed->history);
    } else if (parsed->is_damaged) {
      notes.push_back(*parsed->log);
    } else if (parsed->log) {
      parsed->log->bytes = object.bytes;
      catalog.log.push_back(*parsed->log);
    } else {
      Snapshot& snapshot = snapshots[*parsed->snapshot];
      snapshot.id = *parsed->snapshot;
      snapshot.is_whole |= parsed->part == kIndex;
      snapshot.is_verified |= parsed->part == kVerified;
      snapshot.is_damaged |= parsed->part == kDamaged;
      snapshot.objects.push_back(object);
    }
  }
  std::sort(catalog.log.begin(), catalog.log.end());
  std::ranges::sort(catalog.histories);
  for (const LogChunk& note : notes) SetAside(note, &catalog);
  for (auto& [id, snapshot] : snapshots) {
    snapshot.is_verified &= snapshot.is_usable();
    catalog.snapshots.push_back(std::move(snapshot));
  }
  return catalog;
}

Chain ChainFrom(const Catalog& catalog, const SnapshotId& snapshot) {
  Chain chain{.reach = snapshot.lsn, .time_us = snapshot.time_us};
  auto next = catalog.log.begin();
  while (true) {
    // Of those that begin at or below what is reached, the one that goes furthest.
    const LogChunk* best = nullptr;
    for (; next != catalog.log.end() && next->after <= chain.reach; ++next) {
      if (next->through == chain.reach) chain.time_us = std::max(chain.time_us, next->time_us);
      if (next->through <= chain.reach) continue;
      if (best == nullptr || next->through > best->through) best = &*next;
    }
    if (best == nullptr) return chain;
    chain.chunks.push_back(*best);
    chain.reach = best->through;
    chain.time_us = std::max(chain.time_us, best->time_us);
  }
}

std::vector<Window> Windows(const Catalog& catalog) {
  std::vector<Window> windows;
  for (const Snapshot& snapshot : catalog.snapshots) {
    if (!snapshot.is_usable()) continue;
    if (!windows.empty() && snapshot.id.lsn <= windows.back().last) {
      // The same log leads from both of them to the same end.
      windows.back().is_verified |= snapshot.is_verified;
      continue;
    }
    const Chain chain = ChainFrom(catalog, snapshot.id);
    windows.push_back(
        {snapshot.id.lsn, chain.reach, snapshot.id.time_us, chain.time_us, snapshot.is_verified});
  }
  return windows;
}

std::vector<Hole> Holes(const Catalog& catalog) {
  std::vector<Hole> holes;
  const std::vector<Window> windows = Windows(catalog);
  for (size_t i = 0; i < windows.size(); ++i) {
    const bool is_last = i + 1 == windows.size();
    const Lsn end = is_last ? NewestKnown(catalog) : windows[i + 1].first;
    if (end <= windows[i].last) continue;
    Hole hole{.after = windows[i].last, .before = end};
    for (const LogChunk& chunk : catalog.log) {
      if (chunk.after <= hole.after || chunk.after >= end || chunk.is_sign_of_life()) continue;
      hole.before = std::min(hole.before, chunk.after);
      hole.log_through = std::max(hole.log_through, std::min(chunk.through, end));
    }
    holes.push_back(hole);
  }
  return holes;
}

absl::StatusOr<std::vector<Route>> RoutesTo(const Catalog& catalog, const RestorePoint& moment) {
  std::vector<Route> routes;
  Lsn furthest;
  for (auto it = catalog.snapshots.rbegin(); it != catalog.snapshots.rend(); ++it) {
    if (!it->is_usable() || !IsAfterBegin(it->id, moment)) continue;
    Chain chain = ChainFrom(catalog, it->id);
    if (!Reaches(chain, moment)) continue;
    if (moment.is_now() && chain.reach < furthest) continue;  // there is something newer
    furthest = chain.reach;
    routes.push_back({*it, Needed(std::move(chain.chunks), moment)});
  }
  if (routes.empty()) return NoRoute(catalog);
  if (const Lsn newest = NewestKnown(catalog); moment.is_now() && furthest < newest) {
    return StopsShort(furthest, newest);
  }
  std::stable_partition(routes.begin(), routes.end(), [](const Route& route) {
    return route.snapshot.is_verified && !LeadsFromUntaggedToTagged(route);
  });
  return routes;
}

}  // namespace sextant::backup

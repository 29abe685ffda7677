// See catalog.h.
#include "backup/archive/catalog.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "absl/time/time.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::backup {
namespace {

bool IsAfterBegin(const SnapshotId& id, const RestorePoint& moment, const log::ClockSpan& span) {
  if (moment.time_us == 0) return moment.is_now() || id.lsn <= moment.lsn;
  return id.lsn <= span.after || (id.lsn <= span.through && id.time_us <= moment.time_us);
}

bool Reaches(const Chain& chain, const RestorePoint& moment, const log::ClockSpan& span) {
  if (moment.time_us == 0) return chain.reach >= moment.lsn;
  return chain.reach >= span.through ||
         (chain.reach >= span.after && chain.time_us >= moment.time_us);
}

// Without the log that lies wholly above the moment.
std::vector<LogChunk> Needed(std::vector<LogChunk> log, const RestorePoint& moment,
                             const log::ClockSpan& span) {
  if (moment.is_now()) return log;
  const auto end = std::find_if(log.begin(), log.end(), [&](const LogChunk& chunk) {
    if (moment.time_us == 0) return chunk.through >= moment.lsn;
    return chunk.through >= span.through ||
           (chunk.through > span.after && chunk.time_us > moment.time_us);
  });
  if (end != log.end()) log.erase(std::next(end), log.end());
  return log;
}

// Whether a chunk that ends where the clock was set back has a time from after that. A writer
// keeps only its newest sign of life, so at most the one that the step began at is from before.
bool IsAfterStep(const LogChunk& chunk, const StepNote& note) {
  return chunk.is_sign_of_life() && chunk.epoch >= note.timeline.epoch &&
         chunk.time_us != note.step.from_us;
}

// `note` is that chunk, but for its size. It may be gone.
void SetAside(const LogChunk& note, ArchiveCatalog* catalog) {
  const auto chunk = std::ranges::find_if(catalog->log, [&note](const LogChunk& each) {
    return each.after == note.after && NameOf(each) == NameOf(note);
  });
  const bool is_there = chunk != catalog->log.end();
  catalog->damaged.push_back(is_there ? *chunk : note);
  if (is_there) catalog->log.erase(chunk);
}

absl::Status NoRoute(const ArchiveCatalog& catalog) {
  std::string windows;
  for (const Window& window : Windows(catalog)) {
    windows += Text(windows.empty() ? "" : ", and ", "LSN ", window.first, " to ", window.last,
                    " (", UtcText(absl::FromUnixMicros(window.first_us), 3), " to ",
                    UtcText(absl::FromUnixMicros(window.last_us), 3), ")");
  }
  return absl::OutOfRangeError(
      windows.empty() ? "the archive holds no complete snapshot yet"
                      : Text("the archive does not cover that point in time: it holds ", windows));
}

// The newest commit that any object bears witness to.
Lsn NewestKnown(const ArchiveCatalog& catalog) {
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

uint64_t ArchiveCatalog::bytes() const {
  uint64_t bytes = 0;
  for (const LogChunk& chunk : log) bytes += chunk.bytes;
  for (const LogChunk& chunk : damaged) bytes += chunk.bytes;
  for (const Snapshot& snapshot : snapshots) bytes += snapshot.bytes();
  return bytes;
}

ArchiveCatalog MakeCatalog(const std::vector<StoredObject>& objects) {
  ArchiveCatalog catalog;
  std::map<SnapshotId, Snapshot> snapshots;
  std::vector<LogChunk> notes;  // of damage; without sizes
  for (const StoredObject& object : objects) {
    std::optional<ParsedName> parsed = ParseName(object.name);
    if (!parsed) continue;
    if (parsed->is_half) {
      catalog.halves.push_back({object.name, parsed->timeline().epoch});
    } else if (parsed->history) {
      catalog.histories.push_back(*parsed->history);
    } else if (parsed->step) {
      catalog.steps.push_back(*parsed->step);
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
  std::ranges::sort(catalog.steps, {}, [](const StepNote& note) {
    return std::tuple(note.step.after, note.timeline.epoch, note.sequence);
  });
  for (const LogChunk& note : notes) SetAside(note, &catalog);
  for (auto& [id, snapshot] : snapshots) {
    snapshot.is_verified &= snapshot.is_usable();
    catalog.snapshots.push_back(std::move(snapshot));
  }
  return catalog;
}

Chain ChainFrom(const ArchiveCatalog& catalog, const SnapshotId& snapshot) {
  Chain chain{.reach = snapshot.lsn, .time_us = snapshot.time_us};
  auto next = catalog.log.begin();
  auto note = catalog.steps.begin();
  while (true) {
    const StepNote* at_reach = nullptr;
    for (; note != catalog.steps.end() && note->step.after <= chain.reach; ++note) {
      if (!note->step.is_back() || note->step.after < snapshot.lsn) continue;
      chain.time_us = chain.set_back_us = note->step.to_us;
      if (note->step.after == chain.reach) at_reach = &*note;
    }
    if (at_reach == nullptr && !chain.chunks.empty()) {
      chain.time_us = std::max(chain.time_us, chain.chunks.back().time_us);
    }
    // Of those that begin at or below what is reached, the one that goes furthest.
    const LogChunk* best = nullptr;
    for (; next != catalog.log.end() && next->after <= chain.reach; ++next) {
      if (next->through == chain.reach && (at_reach == nullptr || IsAfterStep(*next, *at_reach))) {
        chain.time_us = std::max(chain.time_us, next->time_us);
      }
      if (next->through <= chain.reach) continue;
      if (best == nullptr || next->through > best->through) best = &*next;
    }
    if (best == nullptr) return chain;
    chain.chunks.push_back(*best);
    chain.reach = best->through;
  }
}

std::vector<Window> Windows(const ArchiveCatalog& catalog) {
  std::vector<Window> windows;
  for (const Snapshot& snapshot : catalog.snapshots) {
    if (!snapshot.is_usable()) continue;
    if (!windows.empty() && snapshot.id.lsn <= windows.back().last) {
      // The same log leads from both of them to the same end.
      windows.back().is_verified |= snapshot.is_verified;
      continue;
    }
    const Chain chain = ChainFrom(catalog, snapshot.id);
    const bool was_ahead = snapshot.id.time_us > chain.time_us;
    windows.push_back({snapshot.id.lsn, chain.reach,
                       was_ahead ? chain.set_back_us : snapshot.id.time_us, chain.time_us,
                       snapshot.is_verified});
  }
  return windows;
}

std::vector<Hole> Holes(const ArchiveCatalog& catalog) {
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

absl::StatusOr<log::ClockSpan> SpanOf(const ArchiveCatalog& catalog, const RestorePoint& moment) {
  const auto first = std::ranges::find_if(catalog.snapshots, &Snapshot::is_usable);
  if (moment.time_us == 0 || first == catalog.snapshots.end()) return log::ClockSpan();
  std::vector<log::ClockStep> steps;
  for (const StepNote& note : catalog.steps) {
    const log::ClockStep& step = note.step;
    // A step is noted again after a failed request, and by a writer that archives the same log.
    const bool is_repeated =
        !steps.empty() && steps.back().after == step.after &&
        (steps.back().from_us == step.from_us || steps.back().to_us == step.to_us);
    if (step.after >= first->id.lsn && !is_repeated) steps.push_back(step);
  }
  return log::SpanOfTime(steps, first->id.time_us, moment.time_us);
}

absl::StatusOr<std::vector<Route>> RoutesTo(const ArchiveCatalog& catalog,
                                            const RestorePoint& moment) {
  ASSIGN_OR_RETURN(const log::ClockSpan span, SpanOf(catalog, moment));
  std::vector<Route> routes;
  Lsn furthest;
  for (auto it = catalog.snapshots.rbegin(); it != catalog.snapshots.rend(); ++it) {
    if (!it->is_usable() || !IsAfterBegin(it->id, moment, span)) continue;
    Chain chain = ChainFrom(catalog, it->id);
    if (!Reaches(chain, moment, span)) continue;
    if (moment.is_now() && chain.reach < furthest) continue;  // there is something newer
    furthest = chain.reach;
    routes.push_back({*it, Needed(std::move(chain.chunks), moment, span)});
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

// See timeline.h.
#include "backup/archive/timeline.h"

#include <algorithm>
#include <utility>

#include "common/base/coding.h"
#include "common/volume/region_claim.h"

namespace sextant::backup {
namespace {

constexpr uint64_t kHistoryFormat = 1;

// nullopt: the history has nothing of the chunk.
std::optional<LogChunk> PartOn(const History& history, LogChunk chunk) {
  const std::optional<Lsn> end = history.EndOf(chunk.timeline());
  if (!end) return std::nullopt;
  if (chunk.is_sign_of_life()) {
    // A replaced region that is idle does not know that another one commits.
    const bool is_replaced = *end != kEndless && chunk.through == *end &&
                             !volume::IsSameBlock(chunk.epoch, history.timeline.epoch);
    if (is_replaced) return std::nullopt;
  }
  if (chunk.through <= *end) return chunk;
  if (chunk.after >= *end) return std::nullopt;
  chunk.cut_from = NameOf(chunk);
  chunk.through = *end;
  chunk.time_us = 0;
  return chunk;
}

std::vector<LogChunk> PartsOn(const History& history, const std::vector<LogChunk>& chunks) {
  std::vector<LogChunk> parts;
  for (const LogChunk& chunk : chunks) {
    if (std::optional<LogChunk> part = PartOn(history, chunk)) parts.push_back(*std::move(part));
  }
  std::ranges::sort(parts);
  return parts;
}

bool IsOn(const History& history, const SnapshotId& snapshot) {
  const std::optional<Lsn> end = history.EndOf(snapshot.timeline());
  return end && snapshot.lsn <= *end;
}

// A step belongs to a history if a sign of life in its place would.
bool IsOn(const History& history, const StepNote& note) {
  const Lsn lsn = note.step.after;
  return PartOn(
             history,
             {.after = lsn, .through = lsn, .epoch = note.timeline.epoch, .tag = note.timeline.tag})
      .has_value();
}

// The index goes first, so that what is left is no snapshot.
void AddNamesOf(const Snapshot& snapshot, std::vector<std::string>* names) {
  const std::string index = FolderOf(snapshot.id) + kIndex;
  if (snapshot.is_whole) names->push_back(index);
  for (const StoredObject& object : snapshot.objects) {
    if (object.name != index) names->push_back(object.name);
  }
}

}  // namespace

std::optional<Lsn> History::EndOf(TimelineId other) const {
  if (other == timeline || (!other.is_tagged() && other.epoch > untagged_above)) return kEndless;
  const auto found = std::ranges::lower_bound(ancestors, other, {}, &Ancestor::timeline);
  if (found == ancestors.end() || found->timeline != other) return std::nullopt;
  return found->end;
}

History MakeHistory(TimelineId self, const std::vector<volume::Truncation>& truncations,
                    const std::vector<TimelineId>& known) {
  History history{.timeline = self, .untagged_above = self.epoch};
  // A forced promotion can cut below an earlier truncation, so the lowest later cut counts.
  Lsn end = kEndless;
  for (auto it = truncations.rbegin(); it != truncations.rend(); ++it) {
    if (it->epoch < self.epoch) {
      const auto tagged = std::ranges::find(known, it->epoch, &TimelineId::epoch);
      history.ancestors.push_back({tagged != known.end() ? *tagged : TimelineId{it->epoch}, end});
    }
    end = std::min(end, it->vdl);
  }
  std::ranges::reverse(history.ancestors);
  return history;
}

std::optional<History> HistoryOfAncestor(const History& history, TimelineId ancestor) {
  const auto found = std::ranges::find(history.ancestors, ancestor, &Ancestor::timeline);
  if (found == history.ancestors.end()) return std::nullopt;
  return History{.timeline = ancestor, .ancestors = {history.ancestors.begin(), found}};
}

History GuessHistory(const ArchiveCatalog& all, TimelineId timeline) {
  History history{.timeline = timeline};
  for (const auto& [other, extent] : TimelinesIn(all)) {
    if (other.epoch < timeline.epoch) history.ancestors.push_back({other, extent.last});
  }
  return history;
}

Lsn ForkOf(const History& one, const History& other) {
  Lsn fork = other.EndOf(one.timeline).value_or(Lsn());
  for (const Ancestor& ancestor : one.ancestors) {
    fork = std::max(fork, std::min(ancestor.end, other.EndOf(ancestor.timeline).value_or(Lsn())));
  }
  return fork;
}

std::string EncodeHistory(const History& history) {
  std::string out;
  PutVarint(&out, kHistoryFormat);
  PutFixed64(&out, history.timeline.value());
  PutVarint(&out, history.untagged_above.value());
  PutVarint(&out, history.ancestors.size());
  for (const Ancestor& ancestor : history.ancestors) {
    PutFixed64(&out, ancestor.timeline.value());
    PutVarint(&out, ancestor.end.value());
  }
  return out;
}

absl::StatusOr<History> DecodeHistory(std::string_view bytes) {
  const absl::Status damaged = absl::DataLossError("the history file of a timeline is damaged");
  uint64_t format = 0, timeline = 0, above = 0, count = 0;
  if (!GetVarint(&bytes, &format)) return damaged;
  if (format != kHistoryFormat) {
    return absl::UnimplementedError("a later release wrote the history file of this archive");
  }
  if (!GetFixed64(&bytes, &timeline) || !GetVarint(&bytes, &above) || !GetVarint(&bytes, &count)) {
    return damaged;
  }
  History history{.timeline = TimelineId::FromValue(timeline),
                  .untagged_above = VolumeEpoch(above)};
  for (uint64_t i = 0; i < count; ++i) {
    uint64_t end = 0;
    if (!GetFixed64(&bytes, &timeline) || !GetVarint(&bytes, &end)) return damaged;
    history.ancestors.push_back({TimelineId::FromValue(timeline), Lsn(end)});
  }
  if (!std::ranges::is_sorted(history.ancestors, {}, &Ancestor::timeline)) return damaged;
  return history;
}

std::map<TimelineId, TimelineExtent> TimelinesIn(const ArchiveCatalog& all) {
  std::map<TimelineId, TimelineExtent> timelines;
  const auto note = [&timelines](TimelineId timeline, Lsn lsn, int64_t time_us) {
    TimelineExtent& extent = timelines[timeline];
    extent.last = std::max(extent.last, lsn);
    extent.last_us = std::max(extent.last_us, time_us);
  };
  for (const LogChunk& chunk : all.log) note(chunk.timeline(), chunk.through, chunk.time_us);
  for (const LogChunk& chunk : all.damaged) note(chunk.timeline(), chunk.through, chunk.time_us);
  for (const Snapshot& each : all.snapshots) {
    note(each.id.timeline(), each.id.lsn, each.id.taken_us);
  }
  for (const HistoryId& history : all.histories) {
    note(history.timeline, Lsn(), history.time_us);
    timelines[history.timeline].has_history = true;
  }
  return timelines;
}

ArchiveCatalog OnTimeline(const ArchiveCatalog& all, const History& history) {
  ArchiveCatalog catalog{.log = PartsOn(history, all.log),
                         .damaged = PartsOn(history, all.damaged),
                         .halves = all.halves,
                         .histories = all.histories};
  for (const Snapshot& snapshot : all.snapshots) {
    if (IsOn(history, snapshot.id)) catalog.snapshots.push_back(snapshot);
  }
  for (const StepNote& note : all.steps) {
    if (IsOn(history, note)) catalog.steps.push_back(note);
  }
  return catalog;
}

std::vector<TimelineId> BranchesOf(const ArchiveCatalog& all, const History& history) {
  std::vector<TimelineId> branches;
  for (const auto& [timeline, extent] : TimelinesIn(all)) {
    if (extent.last > history.EndOf(timeline).value_or(Lsn())) branches.push_back(timeline);
  }
  return branches;
}

std::vector<std::string> ExpiredBranches(const ArchiveCatalog& all, const History& history,
                                         int64_t horizon_us) {
  std::vector<std::string> names;
  const bool is_verified = std::ranges::any_of(all.snapshots, [&](const Snapshot& snapshot) {
    return snapshot.is_verified && IsOn(history, snapshot.id);
  });
  if (!is_verified) return names;
  const std::map<TimelineId, TimelineExtent> timelines = TimelinesIn(all);
  const auto is_expired = [&](TimelineId timeline) {
    return timelines.at(timeline).last_us <= horizon_us;
  };
  // The newest first: a snapshot may share the pages of an older one.
  for (auto it = all.snapshots.rbegin(); it != all.snapshots.rend(); ++it) {
    if (is_expired(it->id.timeline()) && !IsOn(history, it->id)) AddNamesOf(*it, &names);
  }
  for (const LogChunk& chunk : all.log) {
    if (is_expired(chunk.timeline()) && !PartOn(history, chunk)) names.push_back(NameOf(chunk));
  }
  for (const LogChunk& chunk : all.damaged) {
    if (!is_expired(chunk.timeline()) || PartOn(history, chunk)) continue;
    names.push_back(NameOf(chunk));
    names.push_back(DamagedNameOf(chunk));
  }
  for (const StepNote& note : all.steps) {
    const bool is_over = !timelines.contains(note.timeline) || is_expired(note.timeline);
    if (is_over && !IsOn(history, note)) names.push_back(NameOf(note));
  }
  for (const HistoryId& file : all.histories) {
    if (file != all.histories.back() && is_expired(file.timeline)) names.push_back(NameOf(file));
  }
  return names;
}

}  // namespace sextant::backup

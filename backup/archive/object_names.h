// What the objects of a continuous archive are called. Core.
//
// A name says everything that has to be known to choose objects: which LSNs, which time, whose
// epoch. So a list of names is a catalogue, two writers never give one name to different things,
// and nothing that was written is ever written over. docs/design/formats.md, "Continuous archive".
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/ids.h"
#include "common/log/clock_steps.h"
#include "common/log/lsn.h"

namespace sextant::backup {

// An object as a target lists it.
struct StoredObject {
  std::string name;
  uint64_t bytes = 0;
  bool operator==(const StoredObject&) const = default;
};

// The log that one writer has archived. Two histories of a volume can use the same epoch and the
// same LSNs, so the writer adds a random tag.
struct TimelineId {
  VolumeEpoch epoch;
  uint32_t tag = 0;  // 0: written by a release without timelines

  bool is_tagged() const { return tag != 0; }
  // The number in names. A volume epoch has 32 bits.
  uint64_t value() const { return uint64_t{tag} << 32 | epoch.value(); }
  static TimelineId FromValue(uint64_t value) {
    return {VolumeEpoch(value & UINT32_MAX), static_cast<uint32_t>(value >> 32)};
  }
  auto operator<=>(const TimelineId&) const = default;
};
std::string FormatTimeline(TimelineId timeline);  // 16 hex digits
std::optional<TimelineId> ParseTimeline(std::string_view text);

// The history file of a timeline (timeline.h). The greatest one names the current timeline.
struct HistoryId {
  uint64_t sequence = 0;
  TimelineId timeline;
  int64_t time_us = 0;  // when it was written
  auto operator<=>(const HistoryId&) const = default;
};
inline constexpr char kHistoryFolder[] = "timelines/";
std::string NameOf(const HistoryId& history);

// A chunk of the log: what lies in (after, through], both of them commits. Where the two are the
// same it holds nothing, and says that nothing else was durable at that time.
struct LogChunk {
  Lsn after;
  Lsn through;
  VolumeEpoch epoch;    // of the writer that put it there
  int64_t time_us = 0;  // what was durable by then lies at or below `through`
  uint64_t bytes = 0;   // stored
  uint32_t tag = 0;     // of that writer's timeline
  // The name of the object, if it goes on beyond `through` on an abandoned branch. Such a chunk
  // says nothing about time.
  std::string cut_from = {};

  TimelineId timeline() const { return {epoch, tag}; }
  bool is_sign_of_life() const { return after == through; }
  auto operator<=>(const LogChunk&) const = default;
};
std::string NameOf(const LogChunk& chunk);
// Of the note that it cannot be read.
std::string DamagedNameOf(const LogChunk& chunk);

// A step of the writer's clock. Its object is stored before any that has a time after the step.
struct StepNote {
  log::ClockStep step;
  uint64_t sequence = 0;  // orders the steps after one commit
  TimelineId timeline;
};
// How the names of all steps after that commit begin.
std::string PrefixOfSteps(Lsn after);
std::string NameOf(const StepNote& note);

// All pages as of one commit.
struct SnapshotId {
  Lsn lsn;
  VolumeEpoch epoch;     // of the writer that took it
  int64_t time_us = 0;   // when the commit became durable
  int64_t taken_us = 0;  // when it was begun
  uint32_t tag = 0;      // of that writer's timeline

  TimelineId timeline() const { return {epoch, tag}; }
  auto operator<=>(const SnapshotId&) const = default;
};
// Of its objects' names, ending in a slash.
std::string FolderOf(const SnapshotId& snapshot);

// In a snapshot's folder, besides chunks of pages. The index is written last and makes it one.
inline constexpr char kIndex[] = "index";
// At most one of them, else the worse counts. They hold a report for people.
inline constexpr char kVerified[] = "proved";
inline constexpr char kDamaged[] = "damaged";
std::string PagesName(const SnapshotId& snapshot, uint64_t chunk);

struct ParsedName {
  std::optional<LogChunk> log;
  std::optional<SnapshotId> snapshot;
  std::optional<HistoryId> history;
  std::optional<StepNote> step;
  std::string part;         // of the snapshot: kIndex, ...
  bool is_half = false;     // what was being written when a process was killed
  bool is_damaged = false;  // a note that this chunk of the log cannot be read

  TimelineId timeline() const;
};
// nullopt: it is none of ours.
std::optional<ParsedName> ParseName(std::string_view name);

}  // namespace sextant::backup

// See object_names.h.
#include "backup/archive/object_names.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_format.h"

namespace sextant::backup {
namespace {

constexpr std::string_view kLogFolder = "log/";
constexpr std::string_view kPagesFolder = "pages/";
constexpr std::string_view kClockFolder = "clock/";
constexpr std::string_view kHalf = ".partial";  // of file::AtomicFile
constexpr std::string_view kDamagedLog = ".damaged";
constexpr size_t kDigits = 16;

// Of equal length, so that names are in the order of the numbers.
std::string Join(const std::array<uint64_t, 4>& numbers) {
  return absl::StrFormat("%016x-%016x-%016x-%016x", numbers[0], numbers[1], numbers[2], numbers[3]);
}

bool TakeNumber(std::string_view* text, uint64_t* number) {
  if (text->size() < kDigits) return false;
  *number = 0;
  for (const char c : text->substr(0, kDigits)) {
    const bool is_digit = c >= '0' && c <= '9';
    if (!is_digit && !(c >= 'a' && c <= 'f')) return false;
    *number = *number << 4 | static_cast<uint64_t>(is_digit ? c - '0' : c - 'a' + 10);
  }
  text->remove_prefix(kDigits);
  return true;
}

bool Take(std::string_view* text, std::string_view prefix) {
  if (text->substr(0, prefix.size()) != prefix) return false;
  text->remove_prefix(prefix.size());
  return true;
}

template <size_t kCount>
bool TakeNumbers(std::string_view* text, std::array<uint64_t, kCount>* numbers) {
  for (size_t i = 0; i < numbers->size(); ++i) {
    if (i > 0 && !Take(text, "-")) return false;
    if (!TakeNumber(text, &(*numbers)[i])) return false;
  }
  return true;
}

}  // namespace

std::string FormatTimeline(TimelineId timeline) {
  return absl::StrFormat("%016x", timeline.value());
}

std::optional<TimelineId> ParseTimeline(std::string_view text) {
  uint64_t value = 0;
  if (!TakeNumber(&text, &value) || !text.empty()) return std::nullopt;
  return TimelineId::FromValue(value);
}

std::string NameOf(const HistoryId& history) {
  return absl::StrFormat("%s%016x-%016x-%016x", kHistoryFolder, history.sequence,
                         history.timeline.value(), static_cast<uint64_t>(history.time_us));
}

std::string NameOf(const LogChunk& chunk) {
  if (!chunk.cut_from.empty()) return chunk.cut_from;
  return std::string(kLogFolder) +
         Join({chunk.after.value(), chunk.through.value(), chunk.timeline().value(),
               static_cast<uint64_t>(chunk.time_us)});
}

std::string DamagedNameOf(const LogChunk& chunk) {
  return NameOf(chunk) + std::string(kDamagedLog);
}

std::string PrefixOfSteps(Lsn after) {
  return std::string(kClockFolder) + absl::StrFormat("%016x-", after.value());
}

std::string NameOf(const StepNote& note) {
  return PrefixOfSteps(note.step.after) +
         Join({note.sequence, note.timeline.value(), static_cast<uint64_t>(note.step.from_us),
               static_cast<uint64_t>(note.step.to_us)});
}

std::string FolderOf(const SnapshotId& snapshot) {
  return std::string(kPagesFolder) +
         Join({snapshot.lsn.value(), snapshot.timeline().value(),
               static_cast<uint64_t>(snapshot.time_us), static_cast<uint64_t>(snapshot.taken_us)}) +
         "/";
}

std::string PagesName(const SnapshotId& snapshot, uint64_t chunk) {
  return FolderOf(snapshot) + absl::StrFormat("%08d", chunk);
}

TimelineId ParsedName::timeline() const {
  if (log) return log->timeline();
  if (snapshot) return snapshot->timeline();
  if (step) return step->timeline;
  return history ? history->timeline : TimelineId();
}

std::optional<ParsedName> ParseName(std::string_view name) {
  ParsedName parsed;
  if (name.size() > kHalf.size() && name.substr(name.size() - kHalf.size()) == kHalf) {
    parsed.is_half = true;
    name.remove_suffix(kHalf.size());
  }
  if (Take(&name, kHistoryFolder)) {
    std::array<uint64_t, 3> fields;
    if (!TakeNumbers(&name, &fields) || !name.empty()) return {};
    parsed.history =
        HistoryId{fields[0], TimelineId::FromValue(fields[1]), static_cast<int64_t>(fields[2])};
    return parsed;
  }
  if (Take(&name, kClockFolder)) {
    std::array<uint64_t, 5> fields;
    if (!TakeNumbers(&name, &fields) || !name.empty()) return {};
    if (std::max(fields[3], fields[4]) > INT64_MAX / 2) return {};  // sums must not overflow
    const log::ClockStep step{Lsn(fields[0]), static_cast<int64_t>(fields[3]),
                              static_cast<int64_t>(fields[4])};
    parsed.step = StepNote{step, fields[1], TimelineId::FromValue(fields[2])};
    return parsed;
  }
  std::array<uint64_t, 4> numbers;
  if (Take(&name, kLogFolder)) {
    if (!TakeNumbers(&name, &numbers) || numbers[0] > numbers[1]) return {};
    parsed.is_damaged = Take(&name, kDamagedLog);
    if (!name.empty()) return {};
    const TimelineId timeline = TimelineId::FromValue(numbers[2]);
    parsed.log = LogChunk{.after = Lsn(numbers[0]),
                          .through = Lsn(numbers[1]),
                          .epoch = timeline.epoch,
                          .time_us = static_cast<int64_t>(numbers[3]),
                          .tag = timeline.tag};
    return parsed;
  }
  if (!Take(&name, kPagesFolder) || !TakeNumbers(&name, &numbers) || !Take(&name, "/")) return {};
  if (name.empty() || name.find('/') != std::string_view::npos) return {};
  const TimelineId timeline = TimelineId::FromValue(numbers[1]);
  parsed.snapshot = SnapshotId{.lsn = Lsn(numbers[0]),
                               .epoch = timeline.epoch,
                               .time_us = static_cast<int64_t>(numbers[2]),
                               .taken_us = static_cast<int64_t>(numbers[3]),
                               .tag = timeline.tag};
  parsed.part = std::string(name);
  return parsed;
}

}  // namespace sextant::backup

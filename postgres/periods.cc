// See periods.h.
#include "postgres/periods.h"

#include <algorithm>
#include <optional>

#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "postgres/stored_wal.h"

namespace sextant::postgres {
namespace {

constexpr absl::Duration kClockStep = absl::Microseconds(1);

// The restorable part of the time in which one timeline was the server's.
struct Period {
  const Generation* generation = nullptr;
  History history;
  WalLsn end = 0;
  TimeRange times;  // the current timeline has no end
};

// A timeline that was attached late has commits from before its first WAL was sent.
absl::StatusOr<absl::Time> BeginOfTimeline(const StoredWal& wal, const History& history,
                                           const WalChunk& first) {
  absl::Time begin = first.sent;
  const absl::Status scanned =
      wal.Scan(history, first.lsn, UINT64_MAX, [&](const WalRecord& record) {
        if (record.kind != WalRecord::kCommit || record.start < first.lsn) return true;
        begin = std::min(begin, record.time);
        return false;
      });
  // A restore reports WAL that cannot be decoded.
  if (!absl::IsDataLoss(scanned) && !absl::IsUnimplemented(scanned)) RETURN_IF_ERROR(scanned);
  return begin;
}

absl::Status AddPeriods(Store* store, const Stored& stored, const Generation& generation,
                        std::vector<Period>* periods) {
  const StoredWal wal(store, stored, generation);
  absl::Time until = absl::InfiniteFuture();
  for (uint64_t end = wal.end(); end > wal.begin();) {
    ASSIGN_OR_RETURN(const WalChunk last, store->ChunkAt(end - 1));
    const History history = HistoryOf(generation, last.timeline);
    const auto oldest = std::ranges::find_if(generation.backups, [&](const BaseBackup& backup) {
      return LeadsTo(backup, history, last.end());
    });
    const BaseBackup* const newest = NewestBackupFor(generation, history, last.end());
    // The gap after a generation may hide commits from any time after its last one.
    if (end == generation.wal_end) {
      ASSIGN_OR_RETURN(const WalTail tail, wal.TailAt(history, last.end(), UINT64_MAX));
      until = newest != nullptr ? newest->time : absl::InfinitePast();
      if (tail.commit.has_value()) until = std::max(until, tail.commit->time);
    }
    ASSIGN_OR_RETURN(end, wal.Find(last.timeline, 0));
    absl::Time begin = absl::InfinitePast();
    if (end > wal.begin()) {
      ASSIGN_OR_RETURN(const WalChunk first, store->ChunkAt(end));
      ASSIGN_OR_RETURN(begin, BeginOfTimeline(wal, history, first));
    }
    if (newest != nullptr) {
      periods->push_back(
          {&generation, history, last.end(), {std::max(begin, oldest->time), until}});
    }
    until = begin - kClockStep;
  }
  return absl::OkStatus();
}

// Newest first.
absl::StatusOr<std::vector<Period>> FindPeriods(Store* store, const Stored& stored) {
  const std::vector<Generation>& generations = stored.catalog.value().generations;
  std::vector<Period> periods;
  for (auto generation = generations.rbegin(); generation != generations.rend(); ++generation) {
    RETURN_IF_ERROR(AddPeriods(store, stored, *generation, &periods));
  }
  return periods;
}

// The end of the newest one of that name. The newest WAL is searched first, backup by backup.
absl::StatusOr<std::optional<WalLsn>> FindRestorePoint(const StoredWal& wal, const Period& period,
                                                       const std::string& name) {
  std::optional<WalLsn> found;
  const auto note = [&](const WalRecord& record) {
    if (record.kind == WalRecord::kRestorePoint && record.name == name) found = record.end;
    return true;
  };
  for (WalLsn end = period.end; !found.has_value();) {
    const BaseBackup* const backup = NewestBackupFor(*period.generation, period.history, end);
    if (backup == nullptr) break;
    RETURN_IF_ERROR(wal.Scan(period.history, backup->start, end, note));
    end = backup->start;
  }
  return found;
}

std::optional<RestorePlan> PlanWithin(const Period& period, const RestoreTarget& target) {
  const WalLsn lsn = target.lsn.value_or(period.end);
  const absl::Time time = target.time.value_or(absl::InfiniteFuture());
  const BaseBackup* const backup = NewestBackupFor(*period.generation, period.history, lsn, time);
  if (backup == nullptr || lsn > period.end) return std::nullopt;
  if (target.time.has_value() && (time < period.times.from || time > period.times.to)) {
    return std::nullopt;
  }
  RestorePlan plan{*period.generation, period.history, *backup, target};
  while (plan.history.back().begin >= lsn) plan.history.pop_back();
  return plan;
}

std::string WhyNotRestorable(const RestoreTarget& target) {
  if (target.time.has_value()) return "no base backup leads to that time";
  if (target.lsn.has_value()) return "that position is not stored, or no base backup leads to it";
  if (target.restore_point.empty()) return "the server has no complete base backup yet";
  return Text("the restorable WAL has no restore point named '", target.restore_point, "'");
}

}  // namespace

absl::StatusOr<std::vector<TimeRange>> RestorableTimes(Store* store, const Stored& stored) {
  ASSIGN_OR_RETURN(const std::vector<Period> periods, FindPeriods(store, stored));
  std::vector<TimeRange> ranges;
  for (const Period& period : periods) {
    TimeRange times = period.times;
    if (times.to == absl::InfiniteFuture()) times.to = stored.last.value_or(WalChunk()).sent;
    if (times.from > times.to) continue;
    if (!ranges.empty() && ranges.back().from == times.to + kClockStep) {
      ranges.back().from = times.from;
    } else {
      ranges.push_back(times);
    }
  }
  return ranges;
}

absl::StatusOr<RestorePlan> PlanRestore(Store* store, const Stored& stored,
                                        const RestoreTarget& target) {
  const bool is_to_end = !target.time && !target.lsn && target.restore_point.empty();
  if (is_to_end && stored.last.has_value()) {
    const Generation& current = stored.catalog.value().current();
    const Period last{&current, HistoryOf(current, stored.last->timeline), stored.last->end()};
    if (std::optional<RestorePlan> plan = PlanWithin(last, target)) return *std::move(plan);
  } else if (!is_to_end) {
    ASSIGN_OR_RETURN(const std::vector<Period> periods, FindPeriods(store, stored));
    for (const Period& period : periods) {
      RestoreTarget within = target;
      if (!target.restore_point.empty()) {
        const StoredWal wal(store, stored, *period.generation);
        ASSIGN_OR_RETURN(within.lsn, FindRestorePoint(wal, period, target.restore_point));
        if (!within.lsn.has_value()) continue;
      }
      if (std::optional<RestorePlan> plan = PlanWithin(period, within)) return *std::move(plan);
    }
  }
  ASSIGN_OR_RETURN(const std::vector<TimeRange> ranges, RestorableTimes(store, stored));
  std::string message = WhyNotRestorable(target);
  if (is_to_end) message += ". `sextant postgres attach` takes one";
  for (const TimeRange& range : ranges) {
    message += Text(&range == &ranges.front() ? ". --as-of takes times" : ", and", " from ",
                    UtcText(range.from, 6), " to ", UtcText(range.to, 6));
  }
  return is_to_end ? absl::FailedPreconditionError(message) : absl::OutOfRangeError(message);
}

}  // namespace sextant::postgres

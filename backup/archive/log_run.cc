// See log_run.h.
#include "backup/archive/log_run.h"

#include <algorithm>
#include <set>

#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::backup {
namespace {

// Which group a page is of does not matter here, and links within groups are left out.
constexpr PgId kNoGroup{0};

absl::Status Damaged(std::string_view how) {
  return absl::DataLossError(Text("a log chunk is damaged: ", how));
}

CommitTime TimeOf(Lsn commit, const LogRun& run) {
  const auto time = std::ranges::lower_bound(run.times, commit, {}, &CommitTime::through);
  return time != run.times.end() ? *time : CommitTime{commit, INT64_MAX, 0};
}

// The `through` of those entries of a run of release bc3070b that are later than the entry before
// and are followed by another of their epoch. Its guesses repeat a time, end an epoch, or come
// first; so the first entry counts only together with the second.
absl::StatusOr<std::set<Lsn>> FindSeries(VolumeId volume, const LogRun& run) {
  std::vector<VolumeEpoch> epochs;  // by entry
  for (std::string_view rest = run.records; !rest.empty() && epochs.size() < run.times.size();) {
    ASSIGN_OR_RETURN(const log::RecordView record, log::DecodeRecord(volume, kNoGroup, &rest));
    if (record.header.lsn >= run.times[epochs.size()].through)
      epochs.push_back(record.header.epoch);
  }
  std::set<Lsn> series;
  for (size_t i = 1; i + 1 < epochs.size(); ++i) {
    if (run.times[i].time_us <= run.times[i - 1].time_us || epochs[i + 1] != epochs[i]) continue;
    series.insert(run.times[i].through);
    if (i == 1 && epochs[0] == epochs[1]) series.insert(run.times[0].through);
  }
  return series;
}

}  // namespace

void LogRun::Append(VolumeId volume, log::RecordHeader header, std::string_view payload) {
  header.prev_pg_lsn = Lsn();
  log::EncodeRecord(volume, kNoGroup, header, payload, &records);
}

void LogRun::Append(const LogRun& later) {
  times.insert(times.end(), later.times.begin(), later.times.end());
  records += later.records;
}

void LogRun::Clear() {
  times.clear();
  records.clear();
}

// Release bc3070b takes the first entry at or above a commit's LSN for its time. It therefore skips
// the entry for LSN 0, which marks the times as recorded, and a second entry for the same LSN,
// which holds `earliest_us`.
std::string EncodeLogRun(const LogRun& run) {
  std::vector<CommitTime> entries;
  if (!run.are_times_from_memory) entries.emplace_back();
  for (const CommitTime& time : run.times) {
    entries.push_back(time);
    if (time.earliest_us) entries.push_back({time.through, *time.earliest_us});
  }
  std::string out;
  PutVarint(&out, entries.size());
  CommitTime last;
  for (const CommitTime& entry : entries) {
    PutVarint(&out, entry.through - last.through);
    PutVarint(&out, static_cast<uint64_t>(entry.time_us - last.time_us));
    last = entry;
  }
  return out + run.records;
}

absl::StatusOr<LogRun> DecodeLogRun(std::string_view bytes) {
  LogRun run{.are_times_from_memory = true};
  uint64_t count = 0;
  if (!GetVarint(&bytes, &count)) return Damaged("it is truncated");
  CommitTime last;
  for (uint64_t i = 0; i < count; ++i) {
    uint64_t lsns = 0, time_us = 0;
    if (!GetVarint(&bytes, &lsns) || !GetVarint(&bytes, &time_us)) {
      return Damaged("it is truncated");
    }
    last = {last.through + lsns,
            static_cast<int64_t>(static_cast<uint64_t>(last.time_us) + time_us)};
    if (lsns > 0) {
      run.times.push_back(last);
    } else if (run.times.empty()) {
      run.are_times_from_memory = false;
    } else {
      run.times.back().earliest_us = last.time_us;
    }
  }
  run.records = std::string(bytes);
  return run;
}

absl::Status VisitCommits(VolumeId volume, const LogRun& run,
                          const std::function<absl::StatusOr<bool>(const LoggedCommit&)>& visit) {
  LoggedCommit commit{.is_time_from_memory = run.are_times_from_memory};
  std::set<Lsn> series;
  if (run.are_times_from_memory) {
    ASSIGN_OR_RETURN(series, FindSeries(volume, run));
  }
  std::string_view rest = run.records;
  Lsn last;
  while (!rest.empty()) {
    ASSIGN_OR_RETURN(const log::RecordView record, log::DecodeRecord(volume, kNoGroup, &rest));
    if (last != Lsn() && record.header.prev_volume_lsn != last) {
      return Damaged(Text("LSN ", record.header.lsn, " does not follow LSN ", last));
    }
    last = record.header.lsn;
    commit.records.push_back(record);
    if (!record.header.is_cpl) continue;
    commit.lsn = last;
    commit.time = TimeOf(last, run);
    commit.is_time_in_series = series.contains(commit.time.through);
    ASSIGN_OR_RETURN(const bool goes_on, visit(commit));
    if (!goes_on) return absl::OkStatus();
    commit.records.clear();
  }
  return commit.records.empty() ? absl::OkStatus() : Damaged("it ends within a commit");
}

}  // namespace sextant::backup

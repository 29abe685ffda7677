// LogRun: a stretch of a volume's log, as a chunk of an archive holds it. Core.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "common/log/record.h"

namespace sextant::backup {

// The time of the commits above the entry before, through `through`.
struct CommitTime {
  Lsn through;
  int64_t time_us = 0;
  // Set if the log does not record their time: they were made after this, and by `time_us`.
  std::optional<int64_t> earliest_us;

  bool operator==(const CommitTime&) const = default;
};

struct LogRun {
  std::vector<CommitTime> times;  // ascending by LSN
  // Release bc3070b wrote it: some of the times may be guesses (time_limit.h).
  bool are_times_from_memory = false;
  std::string records;  // encoded one after the other, whole mini-transactions

  void Append(VolumeId volume, log::RecordHeader header, std::string_view payload);
  void Append(const LogRun& later);
  void Clear();
};

std::string EncodeLogRun(const LogRun& run);
// DATA_LOSS: it is damaged.
absl::StatusOr<LogRun> DecodeLogRun(std::string_view bytes);

// One mini-transaction of a run: views into it.
struct LoggedCommit {
  Lsn lsn;
  CommitTime time;
  bool is_time_from_memory = false;
  // Of such a time: it is one of a series of distinct times, which the archiver cannot have
  // guessed.
  bool is_time_in_series = false;
  std::vector<log::RecordView> records;
};
// Visits the commits of a run in their order, until `visit` returns false or an error. DATA_LOSS: a
// record is damaged, of another volume, or missing.
absl::Status VisitCommits(VolumeId volume, const LogRun& run,
                          const std::function<absl::StatusOr<bool>(const LoggedCommit&)>& visit);

}  // namespace sextant::backup

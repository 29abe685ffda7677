// See time_limit.h.
#include "backup/archive/time_limit.h"

#include "common/base/text.h"

namespace sextant::backup {
namespace {

// After so long a silence the first commit travels, and becomes durable, alone.
constexpr int64_t kSilenceUs = 1'000'000;
// Release bc3070b gave a promoted region the next multiple of this as its epoch.
constexpr uint64_t kEpochsOfRegion = 1000;

}  // namespace

// Release bc3070b archived times from the writer's memory. Where memory had none, it repeated the
// last archived time or took the next one that it knew, and did not mark either. These are the
// commits to which that can have happened.
CommitTime TimeLimit::Assess(const LoggedCommit& commit, VolumeEpoch archiver) {
  CommitTime time = commit.time;
  if (!commit.is_time_from_memory) return time;
  if (step_ != time.through) is_step_repeated_ = time.time_us == certain_us_;
  step_ = time.through;
  // A promoted reader had the real times of most commits, unless another region had made them.
  const VolumeEpoch epoch = commit.records.back().header.epoch;
  const bool is_of_region = epoch.value() / kEpochsOfRegion == archiver.value() / kEpochsOfRegion;
  const bool is_inherited = epoch < archiver && !(commit.is_time_in_series && is_of_region);
  const bool is_borrowed = commit.lsn < time.through && time.time_us - certain_us_ > kSilenceUs;
  if (is_inherited || is_borrowed || is_step_repeated_) time.earliest_us = certain_us_;
  if (is_step_repeated_) time.time_us = INT64_MAX;
  return time;
}

bool TimeLimit::Admits(const LoggedCommit& commit, VolumeEpoch archiver, int64_t limit_us) {
  if (is_reached_) return false;
  const CommitTime time = Assess(commit, archiver);
  is_reached_ = time.earliest_us ? *time.earliest_us >= limit_us : time.time_us > limit_us;
  if (is_reached_) return false;
  last_ = commit.lsn;
  is_in_doubt_ = time.time_us > limit_us;
  if (!time.earliest_us) {
    certain_ = commit.lsn;
    certain_us_ = time.time_us;
  }
  return true;
}

absl::Status TimeLimit::Check() const {
  if (!is_in_doubt_) return absl::OkStatus();
  return absl::OutOfRangeError(Text(
      "the archive cannot tell which commits were made by that time: it has no reliable times "
      "between LSN ",
      certain_, " and LSN ", last_,
      ", usually because an older release wrote or archived them. Restore by LSN, such as --as-of ",
      certain_));
}

}  // namespace sextant::backup

// StuckDetector decides for how long each thread of a process has been stuck. Core.
//
// It counts samples and not the time between them, so a pause of the whole process counts as one
// interval. Time in which a thread waits for a processor does not count either.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "absl/time/time.h"

namespace sextant::run {

struct ThreadSample {
  // kUnknown: the thread has run since the last sample, and its state was not read.
  enum class State : uint8_t { kSleeping, kRunnable, kInDiskWait, kStopped, kUnknown };

  State state = State::kSleeping;
  absl::Duration cpu_time = {};        // since the thread started
  std::optional<uint64_t> beats = {};  // nullopt: its work may take any time
  bool is_syncing = false;             // it waits for a disk, and never for another thread
};

class StuckDetector {
 public:
  using Samples = std::map<int, ThreadSample>;      // by thread id
  using Durations = std::map<int, absl::Duration>;  // likewise

  // `interval` is the planned time between two samples.
  explicit StuckDetector(absl::Duration interval) : interval_(interval) {}

  // Takes a sample of all threads. The result leaves out those that make progress.
  const Durations& Add(Samples samples);
  // Whether the thread had as many beats in the last sample. Its charge then needs all states.
  bool HasMissedBeat(int id, uint64_t beats) const {
    return last_.contains(id) && last_.at(id).beats == beats;
  }

 private:
  bool IsAnyStarved(const Samples& samples) const;
  // The part of the last interval that counts against a thread; nullopt: it has made progress.
  std::optional<absl::Duration> Charge(const ThreadSample& before, const ThreadSample& now,
                                       bool is_any_starved) const;

  const absl::Duration interval_;
  Samples last_;
  Durations stuck_for_;
};

}  // namespace sextant::run

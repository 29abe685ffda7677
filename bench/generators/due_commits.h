// DueCommits: records each commit of a load once, by the time at which it was due. Pure.
//
// A latency runs from that time, so a server that pauses is charged for all that it kept waiting. A
// commit that fails or gets no answer counts with the longest wait of its period.
#pragma once

#include <cstdint>
#include <deque>

#include "bench/generators/bench.h"

namespace sextant::cli {

class DueCommits {
 public:
  enum Outcome { kCommitted, kFailed, kUnanswered };

  // It follows the rate of the report's options, and puts its figures there. Times never decrease.
  DueCommits(Instant began, BenchReport* report) : began_(began), report_(*report) {}

  // Without a rate, a commit is due whenever a client is free. Max: the load has ended.
  Instant NextDue(Instant now) const;
  // Each commit that is sent is later recorded with the time that this returns.
  Instant Send(Instant now);
  void Record(Instant due, Instant now, Outcome outcome, uint64_t count = 1);

  void SetMeasuring(bool begins, Instant now) { (begins ? from_ : to_) = now; }
  // No commit becomes due from now on.
  void End(Instant now) { end_ = now; }
  // After End. Records the commits that were never sent, and completes the report.
  void Finish(Instant now);

 private:
  struct Period {
    Histogram committed_ns;
    uint64_t others = 0, longest_ns = 0;
    uint64_t open = 0, acknowledged = 0;
    Histogram Latencies() const;
  };

  bool IsMeasured(Instant at) const { return from_ <= at && at < to_; }
  Instant EndOfSecond(Instant at) const;
  Period& SecondOf(Instant at);
  void CloseSeconds(Instant now);

  const Instant began_;
  BenchReport& report_;
  Instant from_ = Instant::Max(), to_ = Instant::Max(), end_ = Instant::Max();
  uint64_t taken_ = 0;
  Period measured_, whole_;
  std::deque<Period> seconds_;  // those that follow the report's timeline
};

}  // namespace sextant::cli

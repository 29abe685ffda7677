// What a round of a scenario came to: the journal of its faults, figures before, during and after,
// and everything that was wrong. Plain data, and how the figures are made of the samples.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "fault/history/history.h"
#include "fault/load/record.h"
#include "fault/report/rules.h"
#include "status/report/marks.h"

namespace sextant::fault {

inline constexpr Nanos kTick = 100'000'000;  // of the timeline

struct JournalEntry {
  Nanos began = 0, ended = 0;  // of the harness's own doing it
  std::string what;            // "kill az1-a az1-b"
  bool is_mend = false;
};

struct Period {
  std::string what;
  Nanos from = 0, to = 0;
};

// Of the requests that were answered in one phase of a round.
struct Phase {
  double seconds = 0;
  int64_t commits = 0, reads = 0, aborted = 0, unknown = 0;
  // Of the commits, and of those that were due in a pause (Measure). Empty: there was none.
  std::optional<Nanos> p50, p99;
  std::optional<double> commits_per_second() const {
    return seconds > 0 ? std::optional(static_cast<double>(commits) / seconds) : std::nullopt;
  }
};

// One point of the time line: all that was answered in 100 ms.
struct TimePoint {
  double seconds = 0;  // since the load began
  int64_t commits = 0, reads = 0, aborted = 0, unknown = 0;
  std::optional<Nanos> p50, p99;  // as in Phase
};

struct Round {
  int number = 1;
  uint64_t seed = 0;
  Nanos began = 0;   // the load
  Nanos struck = 0;  // the first fault began
  Nanos healed = 0;  // the last one was mended
  Nanos ended = 0;   // the load
  int faults = 0;    // that are known to have happened: nodes times steps
  std::vector<JournalEntry> journal;
  std::vector<report::Mark> observed;  // faults that the run did not inflict itself
  Phase before, during, after;
  std::vector<TimePoint> timeline;
  Nanos stall = 0;  // longest time without a commit, from the first fault to the end of the load
  std::optional<int64_t> lost;     // acknowledged commits that are missing; empty: not known
  std::set<std::string> alerts;    // that named the cause of an outage, together with the status
  std::vector<Anomaly> anomalies;  // of the history, and of what had to go on and did not
  std::set<Rule> checked;
  bool is_explained() const { return anomalies.empty(); }
};

// Fills in the phases, the timeline and the stall. A client that waits sends nothing, so a pause
// would hardly show in the latencies. Commits therefore count as due during it, at the rate of the
// rest of the round, and as waiting until its end.
void Measure(const std::vector<Sample>& samples, Round* round);

// The longest time after the first fault in which nothing committed, outside the `excused` periods.
Nanos LongestPause(const std::vector<Sample>& samples, const Round& round,
                   std::vector<Period> excused);

// Commits that were asked for and answered between two moments.
int64_t CommitsWithin(const std::vector<Sample>& samples, Nanos begin, Nanos end);

std::vector<TimePoint> TimelineOf(const std::vector<Sample>& samples, const Round& round);

// The faults that were observed, and each fault of the journal from its start to its end.
std::vector<report::Mark> MarksOf(const Round& round);

}  // namespace sextant::fault

// The files of a run: history.jsonl, journal.jsonl, timeline.csv, result.json, report.html
// (docs/guides/fault-tests.md).
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "fault/load/record.h"
#include "fault/report/round.h"

namespace sextant::fault {

// The history and the time line of one round, into a folder, which is made.
absl::Status WriteRound(const std::string& folder, const std::string& scenario, const Round& round,
                        const LoadRecord& record);

struct RunFacts {
  std::string scenario;
  uint64_t seed = 0;
  int rounds_wanted = 1;
  int clients = 0;
  std::string error;  // why the run ended early; empty: it did not
  absl::Duration max_pause;
  bool is_plain_load = false;  // of `fault load`, which injects no faults and so has no phases
};
// Writes result.json, journal.jsonl and report.html, which cover all rounds.
absl::Status WriteResult(const std::string& folder, const RunFacts& facts,
                         const std::vector<Round>& rounds);

// The last line of a run: PASSED or FAILED, the commits that were lost, and the longest pause.
std::string VerdictLine(const RunFacts& facts, const std::vector<Round>& rounds);

// What a run came to, for people: figures, stalls, what could not be explained.
std::string Summary(const RunFacts& facts, const std::vector<Round>& rounds);

}  // namespace sextant::fault

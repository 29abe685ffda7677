// The closed loop: so many clients, each with one transaction under way.
#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "bench/load/target.h"
#include "common/base/histogram.h"

namespace sextant::bench {

// What a client does again and again.
enum class Work {
  kUpsert,  // one row
  kRead,    // one row by its key
  kMix,     // 10 rows and 4 ranges read, 3 rows updated, in one transaction
};

struct LoopOptions {
  Work work = Work::kUpsert;
  int clients = 1;
  uint64_t rows = 10'000;
  uint32_t value_bytes = 100;
  bool keeps_table = false;  // as an earlier run has left it
  double warm_up_seconds = 1;
  double seconds = 5;
};

struct LoopResult {
  uint64_t commits = 0;
  uint64_t errors = 0;
  std::string first_error;
  double seconds = 0;
  Histogram latency_ns;
  std::vector<uint64_t> by_second;  // commits, from the start of the warm-up
};

// Fills the table, warms up, measures. An error: the system cannot be prepared or reached.
absl::StatusOr<LoopResult> RunClosedLoop(Target* target, const LoopOptions& options);

}  // namespace sextant::bench

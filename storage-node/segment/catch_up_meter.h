// CatchUpMeter: measures a segment's catch-up against the work that is really left. Core.
//
// The work has three parts: pages to copy, their read-back, and the log that follows them. The log
// grows meanwhile, so the share that is done can fall.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/protocol/storage_messages.h"

namespace sextant::storage {

// What a pass over the pages has yet to do.
struct PagesLeft {
  uint64_t to_copy = 0, to_read_back = 0;  // in bytes
};

// The LSNs in (after, through] that records can have. Every recovery skips millions of them.
uint64_t CountUsableLsns(Lsn after, Lsn through,
                         const std::vector<volume::Truncation>& truncations);

class CatchUpMeter {
 public:
  // A catch-up that has not advanced for so long has no time left to show.
  static constexpr absl::Duration kWindow = absl::Seconds(30);

  // `bytes_per_second` is the limit for fetches, which does not slow the read-back.
  explicit CatchUpMeter(uint64_t bytes_per_second);

  void Copied(uint64_t bytes) { done_ += static_cast<double>(bytes); }
  void ReadBack(uint64_t bytes) { done_ += read_back_cost_ * static_cast<double>(bytes); }
  void Fetched(uint64_t log_bytes, uint64_t lsns);
  // A peer's figure counts until log has been fetched.
  void ExpectLog(double bytes_per_lsn) { expected_bytes_per_lsn_ = bytes_per_lsn; }

  // Call it after each step.
  protocol::CatchUpProgress Measure(const PagesLeft& pages, uint64_t lsns_left, Instant now);

 private:
  struct Sample {
    Instant at;
    double done;
  };

  double read_back_cost_;
  double done_ = 0;
  double expected_bytes_per_lsn_ = 0;
  uint64_t log_bytes_ = 0, lsns_ = 0;  // that were fetched
  std::deque<Sample> samples_;
};

}  // namespace sextant::storage

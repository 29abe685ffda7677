// See catch_up_meter.h.
#include "storage-node/segment/catch_up_meter.h"

#include <algorithm>

namespace sextant::storage {
namespace {

// The read-back takes about a quarter of the time of a copy that no limit slows.
constexpr double kReadBackBytesPerSecond = 1 << 30, kMostReadBackCost = 0.25;
constexpr absl::Duration kSampleInterval = absl::Milliseconds(250);
// A peer's figures may be absurd, and the result must still be a number of bytes.
constexpr double kMostBytesLeft = 1e18;

}  // namespace

uint64_t CountUsableLsns(Lsn after, Lsn through,
                         const std::vector<volume::Truncation>& truncations) {
  uint64_t count = 0;
  for (const volume::Truncation& cut : truncations) {
    const Lsn end = std::min(cut.vdl, through);
    if (end > after) count += end - after;
    after = std::max(after, cut.upper);
  }
  return count + (through > after ? through - after : 0);
}

CatchUpMeter::CatchUpMeter(uint64_t bytes_per_second)
    : read_back_cost_(std::min(static_cast<double>(bytes_per_second) / kReadBackBytesPerSecond,
                               kMostReadBackCost)) {}

void CatchUpMeter::Fetched(uint64_t log_bytes, uint64_t lsns) {
  Copied(log_bytes);
  log_bytes_ += log_bytes;
  lsns_ += lsns;
}

protocol::CatchUpProgress CatchUpMeter::Measure(const PagesLeft& pages, uint64_t lsns_left,
                                                Instant now) {
  const double bytes_per_lsn = lsns_ > 0
                                   ? static_cast<double>(log_bytes_) / static_cast<double>(lsns_)
                                   : std::min(expected_bytes_per_lsn_, kMostBytesLeft);
  const double left = std::min(static_cast<double>(pages.to_copy) +
                                   read_back_cost_ * static_cast<double>(pages.to_read_back) +
                                   bytes_per_lsn * static_cast<double>(lsns_left),
                               kMostBytesLeft);
  protocol::CatchUpProgress progress{static_cast<uint64_t>(done_), static_cast<uint64_t>(left)};
  while (!samples_.empty() && now - samples_.front().at > kWindow) samples_.pop_front();
  if (!samples_.empty() && now - samples_.front().at >= kSampleInterval &&
      done_ > samples_.front().done) {
    progress.time_left = (now - samples_.front().at) * (left / (done_ - samples_.front().done));
  }
  if (samples_.empty() || now - samples_.back().at >= kSampleInterval) {
    samples_.push_back({now, done_});
  }
  return progress;
}

}  // namespace sextant::storage

// See pace.h.
#include "storage-node/scheduler/pace.h"

#include <algorithm>
#include <cmath>

namespace sextant::storage {
namespace {

// The shares of a busy node's time that a thread gets without a backlog. The first one suffices for
// a moderate load, whose commits then do not notice when all six members collect at once.
constexpr double kPatientShare = 0.04, kOtherShare = 0.2;
// A node is busy if it serves requests for one part in so many. The rest of a commit's time is
// spent in the network and the writer, which may share its cores.
constexpr int kBusyOneIn = 4;
// The backlog may take one part in so many of the disk's room before it is urgent.
constexpr uint64_t kRoomPerBacklog = 4;
// A stop waits for a rest, and so do the files that a compaction holds.
constexpr absl::Duration kLongestRest = absl::Milliseconds(100);

// The end of a long hold makes a huge backlog at once. Writers then keep a quarter of the speed.
constexpr double kMostPressure = 4;
// A writer that is well below its limit never waits, although its batches come in bunches.
constexpr absl::Duration kBurst = absl::Milliseconds(10);

// The speed of collection divided by the speed that writers get. Log becomes backlog only after its
// retention, so a steeper curve would make the rate swing with that period.
double PressureAt(const PaceOptions& options, uint64_t backlog) {
  const uint64_t excess = backlog - std::min(backlog, options.urgent_bytes);
  const double share = static_cast<double>(excess) / static_cast<double>(options.balance_bytes);
  return std::min(std::sqrt(share), kMostPressure);
}

double TimesUrgent(const PaceOptions& options, uint64_t backlog, uint64_t room) {
  const uint64_t urgent = std::min(options.urgent_bytes, room / kRoomPerBacklog);
  return static_cast<double>(backlog) / static_cast<double>(std::max<uint64_t>(urgent, 1));
}

}  // namespace

double UrgencyOf(const PaceOptions& options, uint64_t backlog, uint64_t room) {
  return room == 0 ? 1 : std::min(TimesUrgent(options, backlog, room), 1.0);
}

uint64_t WeighBacklog(const PaceOptions& options, uint64_t backlog, uint64_t room) {
  const double bytes =
      TimesUrgent(options, backlog, room) * static_cast<double>(options.urgent_bytes);
  return static_cast<uint64_t>(std::min(bytes, static_cast<double>(INT64_MAX)));
}

// The share grows slowly at first, so that the backlog evens out the load of a whole retention.
absl::Duration RestAfter(absl::Duration worked, absl::Duration served, Patience patience,
                         double urgency) {
  const double least = patience == Patience::kHigh ? kPatientShare : kOtherShare;
  const double share = std::lerp(least, 1.0, urgency * urgency);
  return std::min(std::min(worked, kBusyOneIn * served) * (1 / share - 1), kLongestRest);
}

void IntakeLimit::Collected(uint64_t bytes, absl::Duration took) {
  collected_bytes_ = collected_bytes_ / 2 + static_cast<double>(bytes);
  collecting_time_ = collecting_time_ / 2 + took;
}

// The debt is bounded, because a member outside the quorum cannot slow the writer. It must not fall
// further behind, and it is not stalled.
void IntakeLimit::Received(uint64_t bytes, uint64_t backlog, Instant now) {
  const double pressure = collected_bytes_ < 1 ? 0 : PressureAt(options_, backlog);
  if (pressure == 0) return;
  const absl::Duration cost =
      collecting_time_ * (pressure * static_cast<double>(bytes) / collected_bytes_);
  const Instant earliest = now + (-kBurst);
  paid_at_ = std::min(std::max(paid_at_, earliest) + cost, now + options_.balance_delay * pressure);
}

}  // namespace sextant::storage

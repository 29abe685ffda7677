// See pace.h.
#include "agent/placement/pace.h"

#include <algorithm>

namespace sextant::placement {
namespace {

// The window smooths the bursts in which moves end, and still follows a change of the copy rate.
constexpr absl::Duration kWindow = absl::Minutes(1);
// The steps of a change take about as long as copying this much.
constexpr uint64_t kBytesOfChange = 8 << 20;

uint64_t WorkOf(const Moves& moves) {
  uint64_t work = 0;
  for (const std::vector<Move>* list : {&moves.begin, &moves.under_way, &moves.waiting}) {
    for (const Move& move : *list) work += kBytesOfChange + move.bytes - move.copied;
  }
  return work;
}

}  // namespace

std::optional<absl::Duration> Pace::TimeLeft(const Moves& moves, Instant now) {
  const uint64_t left = WorkOf(moves);
  if (moves.begin.empty() && moves.under_way.empty()) samples_.clear();
  const uint64_t done = samples_.empty() ? 0 : samples_.back().done + left_ - std::min(left, left_);
  left_ = left;
  if (left == 0) return std::nullopt;
  samples_.push_back({now, done});
  while (now - samples_.front().at > kWindow) samples_.pop_front();
  const Sample& first = samples_.front();
  if (done == first.done) return std::nullopt;
  return (now - first.at) * (static_cast<double>(left) / static_cast<double>(done - first.done));
}

}  // namespace sextant::placement

// See pace.h.
#include "agent/placement/pace.h"

#include <vector>

namespace sextant::placement {
namespace {

// The window smooths the bursts in which moves end, and still follows a change of the copy rate.
constexpr absl::Duration kWindow = absl::Minutes(1);
// An empty group counts as this much, so that its move is work too. With more, a tiny group that
// has moved at once would promise a speed that the others do not reach.
constexpr uint64_t kBytesOfChange = 64 << 10;

double CopiedShare(const Move& move) {
  return move.bytes == 0 ? 0 : static_cast<double>(move.copied) / static_cast<double>(move.bytes);
}

double WorkOf(const Move& move) { return static_cast<double>(kBytesOfChange + move.bytes); }

double WorkLeft(const Moves& moves) {
  double work = 0;
  for (const std::vector<Move>* list : {&moves.begin, &moves.under_way, &moves.waiting}) {
    for (const Move& move : *list) work += WorkOf(move) * (1 - CopiedShare(move));
  }
  return work;
}

}  // namespace

// Shares are compared, and not bytes, because a group's size rises and falls with its log.
double Pace::TakeProgress(const Moves& moves) {
  auto before = std::exchange(copies_, {});
  double done = 0;
  for (const std::vector<Move>* list : {&moves.begin, &moves.under_way}) {
    for (const Move& move : *list) {
      const auto known = before.extract({move.segment, move.to});
      if (known) done += WorkOf(move) * (CopiedShare(move) - CopiedShare(known.mapped()));
      copies_.emplace(std::pair(move.segment, move.to), move);
    }
  }
  for (const std::vector<Move>* list : {&moves.undo, &moves.waiting}) {
    for (const Move& move : *list) before.erase({move.segment, move.to});
  }
  for (const auto& [key, ended] : before) done += WorkOf(ended) * (1 - CopiedShare(ended));
  return done;
}

std::optional<absl::Duration> Pace::TimeLeft(const Moves& moves, Instant now) {
  const double progress = TakeProgress(moves);
  if (copies_.empty()) samples_.clear();
  const double done = samples_.empty() ? 0 : samples_.back().done + progress;
  if (moves.empty()) return std::nullopt;
  samples_.push_back({now, done});
  while (now - samples_.front().at > kWindow) samples_.pop_front();
  const Sample& first = samples_.front();
  if (done <= first.done) return std::nullopt;
  return (now - first.at) * (WorkLeft(moves) / (done - first.done));
}

}  // namespace sextant::placement

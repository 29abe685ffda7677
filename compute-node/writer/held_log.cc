// See held_log.h.
#include "compute-node/writer/held_log.h"

#include <algorithm>

#include "common/base/text.h"

namespace sextant::compute {
namespace {

// A mark is done without where its neighbours are closer than such a part of their age, and of the
// redo since.
constexpr int kPrecision = 32;

}  // namespace

void HeldLog::Note(Lsn vdl, uint64_t bytes, Instant now) {
  marks_.push_back({vdl, bytes, now});
  std::vector<Mark> kept;
  for (size_t i = 0; i < marks_.size(); ++i) {
    const bool is_end = i == 0 || i + 1 == marks_.size();
    const auto is_needed = [&](const Mark& before, const Mark& after) {
      return after.at - before.at > (now - after.at) / kPrecision ||
             after.bytes - before.bytes > (bytes - after.bytes) / kPrecision;
    };
    if (is_end || is_needed(kept.back(), marks_[i + 1])) kept.push_back(marks_[i]);
  }
  marks_ = std::move(kept);
}

void HeldLog::Forget(Lsn floor) {
  const auto above = std::ranges::upper_bound(marks_, floor, {}, &Mark::vdl);
  if (above - marks_.begin() > 1) marks_.erase(marks_.begin(), std::prev(above));
}

HeldLog::Held HeldLog::Above(Lsn lsn) const {
  const auto above = std::ranges::upper_bound(marks_, lsn, {}, &Mark::vdl);
  if (above == marks_.end()) return {};
  const Mark& newest_then = above == marks_.begin() ? *above : *std::prev(above);
  return {marks_.back().bytes - newest_then.bytes, marks_.back().at - above->at};
}

Lsn HeldLog::NewestBefore(absl::Duration age) const {
  Lsn newest;
  for (const Mark& mark : marks_) {
    if (marks_.back().at - mark.at < age) break;
    newest = mark.vdl;
  }
  return newest;
}

Lsn HeldLog::OldestWithin(uint64_t bytes, uint64_t earlier_bytes) const {
  const auto above = [this](const Mark& mark) { return marks_.back().bytes - mark.bytes; };
  if (marks_.empty() || above(marks_.front()) + earlier_bytes <= bytes) return Lsn();
  return std::ranges::find_if(marks_, [&](const Mark& mark) { return above(mark) <= bytes; })->vdl;
}

Lsn HeldLog::CommitFrom(Lsn lsn) const {
  if (marks_.empty()) return Lsn();
  return std::ranges::lower_bound(marks_, std::min(lsn, marks_.back().vdl), {}, &Mark::vdl)->vdl;
}

// The remedy comes first, because mariadb-dump cuts the message short.
absl::Status SnapshotTooOld(Lsn read_point, Lsn floor) {
  return absl::OutOfRangeError(
      Text("snapshot too old: start again. If `sextant cluster status` shows an ended hold, make "
           "more free space, else raise the writer's --max-snapshot-age-s (lsn ",
           read_point, " is below ", floor, ")"));
}

}  // namespace sextant::compute

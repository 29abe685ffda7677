// See log_extent.h.
#include "storage-node/segment/log_extent.h"

#include <algorithm>

#include "common/base/check.h"

namespace sextant::storage {

void LogExtent::Store(LogPosition position, Lsn last_lsn, uint32_t bytes, uint32_t frees) {
  const LogPosition next = first_ + stored_.size();
  SEXTANT_CHECK(position >= next) << "position " << position << " is stored already";
  stored_.resize(stored_.size() + (position - next));
  stored_.push_back({last_lsn, bytes, frees});
  frees_ += frees;
  bytes_ += bytes;
}

LogPosition LogExtent::FirstNeeded(Lsn lsn) const {
  size_t count = 0;
  while (count < stored_.size() && stored_[count].last_lsn <= lsn) ++count;
  return first_ + count;
}

bool LogExtent::HoldsBelow(Lsn lsn, uint64_t bytes) const {
  return ReachesBelow(lsn, &Stored::bytes, bytes);
}

bool LogExtent::FreesBelow(Lsn lsn, uint64_t pages) const {
  return frees_ >= pages && ReachesBelow(lsn, &Stored::frees, pages);
}

bool LogExtent::ReachesBelow(Lsn lsn, uint32_t Stored::*amount, uint64_t wanted) const {
  uint64_t sum = 0;
  for (const Stored& batch : stored_) {
    if (sum >= wanted || batch.last_lsn > lsn) break;
    sum += batch.*amount;
  }
  return sum >= wanted;
}

LogExtent::Prefix LogExtent::Below(Lsn lsn, uint64_t most_bytes, uint64_t page_bytes) const {
  Prefix prefix{.is_full = most_bytes == 0};
  uint64_t counted = 0;
  for (const Stored& batch : stored_) {
    if (prefix.is_full || batch.last_lsn > lsn) break;
    counted += batch.bytes + batch.frees * page_bytes;
    prefix = {prefix.bytes + batch.bytes, std::max(prefix.last_lsn, batch.last_lsn),
              counted >= most_bytes};
  }
  return prefix;
}

std::vector<LogExtent::Prefix> LogExtent::Pieces(uint64_t most_bytes, uint64_t piece_bytes) const {
  std::vector<Prefix> pieces;
  Prefix all;
  for (const Stored& batch : stored_) {
    if (all.bytes >= most_bytes) break;
    all = {all.bytes + batch.bytes, std::max(all.last_lsn, batch.last_lsn)};
    if (pieces.empty() || pieces.back().bytes >= piece_bytes) pieces.emplace_back();
    pieces.back() = {pieces.back().bytes + batch.bytes, all.last_lsn};
  }
  return pieces;
}

void LogExtent::DropBefore(LogPosition first) {
  SEXTANT_CHECK(first >= first_ && first <= first_ + stored_.size())
      << first << " outside [" << first_ << ", " << first_ + stored_.size() << "]";
  for (; first_ < first; first_ = first_.Next()) {
    bytes_ -= stored_.front().bytes;
    frees_ -= stored_.front().frees;
    stored_.pop_front();
  }
}

}  // namespace sextant::storage

// LogExtent knows which positions of the log are stored, and from which on they are needed. Core.
//
// Positions are dropped as a prefix only, so that those that are left stay dense: a position
// missing among them is damage (Segment::Restore). One is needed while it may hold a record above
// the log start. 16 bytes a stored batch.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "common/log/lsn.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

class LogExtent {
 public:
  explicit LogExtent(LogPosition first) : first_(first) {}

  // The batch of `bytes` at `position`, above every one before, holds records up to `last_lsn`.
  // Positions left out in between were damaged: they hold nothing.
  // `frees` of its records free their page.
  void Store(LogPosition position, Lsn last_lsn, uint32_t bytes, uint32_t frees = 0);

  // The first position that is needed when records at or below `lsn` are not: what lies before it
  // may be dropped. One past the last stored, if none is.
  LogPosition FirstNeeded(Lsn lsn) const;
  // Whether dropping what comes before FirstNeeded(lsn) gives back `bytes` or more; looks no
  // further than it must.
  bool HoldsBelow(Lsn lsn, uint64_t bytes) const;
  // Whether it holds `pages` or more records that free their page.
  bool FreesBelow(Lsn lsn, uint64_t pages) const;
  // The first positions that hold nothing above `lsn`, up to the one that reaches `most_bytes`.
  // Towards that limit, a record that frees a page counts `page_bytes` more.
  struct Prefix {
    uint64_t bytes = 0;
    Lsn last_lsn;          // the highest in them
    bool is_full = false;  // they reach the limit
  };
  Prefix Below(Lsn lsn, uint64_t most_bytes = UINT64_MAX, uint64_t page_bytes = 0) const;
  // Cuts the first `most_bytes` into consecutive pieces of about `piece_bytes`.
  std::vector<Prefix> Pieces(uint64_t most_bytes, uint64_t piece_bytes) const;
  // Forgets the positions before `first`.
  void DropBefore(LogPosition first);

  LogPosition first() const { return first_; }
  uint64_t bytes() const { return bytes_; }

 private:
  struct Stored {
    Lsn last_lsn;
    uint32_t bytes = 0, frees = 0;
  };
  bool ReachesBelow(Lsn lsn, uint32_t Stored::*amount, uint64_t wanted) const;

  LogPosition first_;
  std::deque<Stored> stored_;  // from first_ on, dense
  uint64_t bytes_ = 0, frees_ = 0;
};

}  // namespace sextant::storage

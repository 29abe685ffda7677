// See write_cache.h.
#include "fault/cluster/write_cache.h"

#include <algorithm>

#include "common/base/check.h"

namespace sextant::fault {

void WriteCache::Write(uint64_t offset, std::string_view bytes) {
  SEXTANT_CHECK(offset + bytes.size() <= disk_.size());
  unflushed_.push_back({offset, std::string(disk_.data() + offset, bytes.size())});
  bytes.copy(disk_.data() + offset, bytes.size());
}

void WriteCache::LosePower(Prng* prng) {
  for (; !unflushed_.empty(); unflushed_.pop_back()) {
    const Overwritten& old = unflushed_.back();
    if (prng->OneIn(5)) continue;
    const bool is_torn = prng->OneIn(2);
    for (size_t at = 0; at < old.bytes.size(); at += kSectorBytes) {
      if (is_torn && prng->OneIn(2)) continue;
      old.bytes.copy(disk_.data() + old.offset + at, kSectorBytes, at);
    }
  }
}

}  // namespace sextant::fault

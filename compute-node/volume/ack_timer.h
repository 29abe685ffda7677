// AckTimer: measures the time from the first sending of a batch until it is acknowledged. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "absl/time/time.h"
#include "common/base/histogram.h"
#include "common/base/ids.h"
#include "common/base/instant.h"
#include "common/log/lsn.h"

namespace sextant::compute {

class AckTimer {
 public:
  // `last`: the LSN of the batch's last record.
  void Sent(PgId pg, Lsn last, Instant now) {
    if (sent_.size() < kMaxWaiting) sent_.try_emplace({pg, last}, now);
  }
  // Covers all batches of the group through `lsn`.
  void Acked(PgId pg, Lsn lsn, Instant now) {
    auto batch = sent_.lower_bound({pg, Lsn()});
    while (batch != sent_.end() && batch->first <= std::pair(pg, lsn)) {
      const int64_t us = absl::ToInt64Microseconds(now - batch->second);
      micros_.Record(static_cast<uint64_t>(std::max<int64_t>(us, 0)));
      batch = sent_.erase(batch);
    }
  }
  // The batches that wait will not be acknowledged.
  void Forget() { sent_.clear(); }

  const Histogram& micros() const { return micros_; }

 private:
  static constexpr size_t kMaxWaiting = 4096;  // further batches are not measured

  std::map<std::pair<PgId, Lsn>, Instant> sent_;
  Histogram micros_;
};

}  // namespace sextant::compute

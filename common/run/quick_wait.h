// QuickWait decides whether a listener's thread waits for another node's answer by itself. A near
// node answers a quick read before a second thread would be awake. Thread-safe.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/run/clock.h"

namespace sextant::run {

class QuickWait {
 public:
  // The largest request that such a thread sends by itself.
  static constexpr size_t kMaxRequestBytes = 16 << 10;

  // Each time in a row that no answer came in time, twice as many requests are left out. So a far
  // node is hardly ever waited for.
  bool IsWorthwhile() { return left_out_ == 0 || --left_out_ < 0; }

  // Returns what `await(patience)` returns: whether the answer has come.
  template <typename Await>
  bool Wait(Await await) {
    const Instant begin = Now();
    const bool has_come = await(kPatience);
    if (!has_come && Now() - begin < kPatience) return false;  // it has not waited
    misses_ = has_come ? 0 : std::min(misses_ + 1, kMostMisses);
    left_out_ = has_come ? 0 : 1 << misses_;
    return has_come;
  }

 private:
  // The thread's other clients wait so long too.
  static constexpr absl::Duration kPatience = absl::Microseconds(500);
  static constexpr int kMostMisses = 3;

  std::atomic<int> misses_{0}, left_out_{0};
};

}  // namespace sextant::run

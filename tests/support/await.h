// Await(condition): waits for another thread's or process's work; false after a generous while.
//
// For what nobody announces. The deadline only bounds a test that has failed anyway; a test must
// never depend on how long something takes. Between two questions it rests at least twice as long
// as the last one took: what is waited for needs the processor too.
#pragma once

#include <algorithm>
#include <chrono>
#include <thread>

namespace sextant::testing {

template <typename Condition>
bool Await(Condition condition, std::chrono::seconds deadline = std::chrono::seconds(120)) {
  using Clock = std::chrono::steady_clock;
  const Clock::time_point end = Clock::now() + deadline;
  for (;;) {
    const Clock::time_point asked = Clock::now();
    if (condition()) return true;
    const Clock::time_point answered = Clock::now();
    if (answered > end) return false;
    std::this_thread::sleep_for(
        std::max<Clock::duration>(2 * (answered - asked), std::chrono::milliseconds(1)));
  }
}

}  // namespace sextant::testing

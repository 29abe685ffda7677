// Trampoline: runs the steps of an asynchronous task one at a time, without nesting them.
//
// A step starts an operation, whose callback asks for the next step. That callback may run inside
// the step, or on another thread. Either way the stack does not grow with the number of steps.
#pragma once

#include <atomic>

namespace sextant::run {

class Trampoline {
 public:
  // Runs `step` once: now, or after the step that is under way, on that step's thread. All calls
  // pass the same step. The caller keeps this object alive until the call returns.
  template <typename Step>
  void Run(const Step& step) {
    if (wanted_.fetch_add(1) > 0) return;
    do {
      step();
    } while (wanted_.fetch_sub(1) > 1);
  }

 private:
  std::atomic<int> wanted_{0};
};

}  // namespace sextant::run

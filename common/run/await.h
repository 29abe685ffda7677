// Await turns a call that answers through a callback into one that blocks.
#pragma once

#include "absl/status/status.h"
#include "common/run/outcome.h"

namespace sextant::run {

// Calls `start` with a callback, and returns the first value that any thread passes to it.
template <typename Value = absl::Status, typename Start>
Value Await(const Start& start) {
  const Outcome<Value> outcome;
  start([outcome](Value value) { outcome.Set(std::move(value)); });
  return outcome.Take();
}

}  // namespace sextant::run

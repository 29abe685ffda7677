// LockCall: a call of one of MySQL's functions for named locks, as a statement for the writer.
// Its result is the function's. Core.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <memory>
#include <string>

#include "sql/request/types.h"

namespace sextant::sql {

struct LockCall {
  // The numbers are sent.
  enum Function : uint8_t { kGet = 0, kRelease = 1, kReleaseAll = 2, kIsFree = 3, kIsUsed = 4 };
  static constexpr size_t kMaxNameBytes = 256;

  Function function = kGet;
  std::string name;
  int64_t timeout_ms = 0;  // negative: no limit
  int64_t client_id = 0;   // what kIsUsed tells of the holder

  Statement ToStatement() const { return {.lock_call = std::make_shared<LockCall>(*this)}; }
  static int64_t TimeoutMs(double seconds) {
    return std::isnan(seconds) ? 0 : static_cast<int64_t>(std::clamp(seconds * 1000, -1.0, 1e15));
  }
};

// A call within an expression, which has failed its statement for want of a result
// (frontend/dialect/lock_calls.h).
struct LockQuestion {
  static constexpr uint16_t kErrorNumber = 9002;  // MySQL has no error with this number

  uint32_t place = 0;  // tells the calls of the statement apart
  LockCall call;
};

}  // namespace sextant::sql

// LockCall: a call of one of MySQL's functions for named locks, as a statement for the writer.
// Its result is the function's. Core.
#pragma once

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
};

}  // namespace sextant::sql

// The parameters that a statement takes for numbers or dates.
//
// They are checked before it runs and not in its SQL, because a router finds the shard and SQLite
// the row fastest by a bare parameter.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "absl/status/status.h"
#include "sql/request/value.h"

namespace sextant::mysql {

struct Demand {
  uint32_t slot = 0;
  std::string_view kind;  // DATETIME, or as for schema::CheckNumber
  bool is_strict = false;
};

// A text that is no number becomes the number that it begins with, or gets a strict write's error.
absl::Status MeetDemands(std::span<const Demand> demands, sql::Row* values);

absl::Status IncorrectDate(int number, std::string_view text);

}  // namespace sextant::mysql

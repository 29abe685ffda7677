// Reads dates and times as MySQL 8.0 does, in all the spellings that it takes. Core.
#pragma once

#include <optional>
#include <string_view>

#include "sql/schema/time_value.h"

namespace sextant::schema {

struct ScannedTime : TimeValue {
  // Something follows the value, or a TIME is out of range. MySQL warns, and a strict write fails.
  bool is_cut = false;
};

// The month and the day may be zero. `is_number`: the text is that of a number, whose leading zeros
// are missing, so that 101 is 2000-01-01.
std::optional<ScannedTime> ScanDateTime(std::string_view text, bool is_number = false);
// The text may also be a date with a time.
std::optional<ScannedTime> ScanTime(std::string_view text, bool is_number = false);

// The last argument of a function of dates in a translated statement has these bits. A call without
// it reads by TimeSyntax::kOfTables.
inline constexpr int kScans = 1;
inline constexpr int kFailsOnWarning = 2;   // in a strict write
inline constexpr int kTakesNoZeroDate = 4;  // NO_ZERO_DATE
inline constexpr int kTakesNoZeroPart = 8;  // NO_ZERO_IN_DATE

}  // namespace sextant::schema

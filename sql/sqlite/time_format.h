// The formats of strftime(), with all letters that SQLite 3.46 knows.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <string_view>

namespace sextant::sql::functions {

inline constexpr int64_t kMsPerDay = 86'400'000;
// SQLite counts milliseconds from noon of Julian day 0.
inline constexpr int64_t kUnixEpochJulianMs = 210'866'760'000'000;

// Whether `format` has a letter that SQLite 3.40 does not know.
bool HasNewerLetter(std::string_view format);

// As date() has it. Unlike %F, it gives a negative year four digits.
void AppendDate(int64_t julian_ms, sqlite3_str* to);

// False if `format` has an unknown letter. With `has_subsec`, %s has a fraction.
bool AppendTime(std::string_view format, int64_t julian_ms, bool has_subsec, sqlite3_str* to);

}  // namespace sextant::sql::functions

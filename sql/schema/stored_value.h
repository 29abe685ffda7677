// What a column of a MySQL type makes of a value. Core.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "sql/request/value.h"
#include "sql/schema/column_type.h"

namespace sextant::schema {

// A double holds every decimal number of so many digits.
inline constexpr int kExactDigits = 15;

// The value rounded, padded and spelled as MySQL stores it, or MySQL's error. JSON is not checked.
absl::StatusOr<sql::Value> StoredValue(sql::Value value, const ColumnType& type,
                                       std::string_view column);

// How sql_mode changes that. The numbers stand in translated statements.
inline constexpr int kStoresNearest = 1;      // no strict mode: the nearest value that fits
inline constexpr int kRefusesZeroDate = 2;    // in strict mode
inline constexpr int kZeroesPartialDate = 4;  // without it, 2026-00-10 becomes the zero date
absl::StatusOr<sql::Value> StoredValueByRules(const sql::Value& value, const ColumnType& type,
                                              std::string_view column, int rules);

// The number that a text begins with, or "0".
std::string LeadingNumberOf(std::string_view text);
// Whether that is all of it, apart from blanks.
bool IsNumberText(std::string_view text);
// MySQL's error if a strict write cannot take the text for a number of this kind, which is INTEGER,
// DECIMAL or DOUBLE.
absl::Status CheckNumber(std::string_view text, std::string_view kind);

// The value in the form in which SQLite compares it with stored values as MySQL does. It is not
// rounded. What is no date becomes NULL, and another value that the column cannot hold stays as it
// is.
sql::Value Comparand(sql::Value value, const ColumnType& type);

}  // namespace sextant::schema

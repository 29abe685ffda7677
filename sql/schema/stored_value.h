// What a column of a MySQL type makes of a value, in strict mode. Core.
#pragma once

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

// The value in the form in which SQLite compares it with stored values as MySQL does. It is not
// rounded, and one that the column cannot hold stays as it is.
sql::Value Comparand(sql::Value value, const ColumnType& type);

}  // namespace sextant::schema

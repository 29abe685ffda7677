// Which values and names fit a MySQL table. Core.
//
// Writes in strict mode and MySQL's replication protocol both go by these rules, so that a replica
// can hold whatever a write has accepted. The values that statements give pass stored_value.h.
// Those that SQLite makes itself are converted and checked by the table's definition, with SQLite's
// own functions, so that an exported file opens anywhere.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "sql/schema/column_type.h"
#include "sql/schema/table.h"
#include "sql/schema/time_value.h"

namespace sextant::schema {

// nullopt: it is not UTF-8.
std::optional<size_t> CountCharacters(std::string_view text);
// Of a table or a column.
absl::Status CheckMysqlName(std::string_view name);

// For an integer type, BIT or YEAR.
bool Fits(int64_t value, const ColumnType& type);
// For DATE, DATETIME, TIMESTAMP or TIME.
bool Fits(const TimeValue& time, const ColumnType& type);

// CHAR, BINARY and their VAR forms; and the TEXT and BLOB types.
bool IsInline(const ColumnType& type);
bool IsLarge(const ColumnType& type);
// The most that a value of one of those takes.
int64_t MaxBytes(const ColumnType& type);
// The strings of a primary key that is too wide for MySQL share what its other columns leave.
void NarrowKey(const std::vector<ColumnType*>& key);

// An expression that converts the value of `sql` to the type, as far as SQLite can.
std::string ConvertedSql(const std::string& sql, const ColumnType& type);
// Whether it is a DATETIME or TIMESTAMP whose default is the current time, which always fits.
bool HasCurrentTime(const Column& column);
// The constraint of a column that `is_checked`, after a blank. Empty: it needs none.
std::string FitCheckSql(const Column& column, const Table& table);

}  // namespace sextant::schema

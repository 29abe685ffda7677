// ColumnType: a column's type as MySQL has it, and as it is declared to SQLite. Core.
//
// SQLite takes a column's affinity from the letters of its declared type. Where MySQL's name would
// give the wrong one, a second word corrects it: JSON TEXT, VARBINARY BLOB(16).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sextant::schema {

class SqlReader;

enum class Family : uint8_t {
  kOther,  // no type, or one that MySQL does not know
  kInteger,
  kDecimal,
  kFloat,  // and DOUBLE
  kBit,
  kYear,
  kDate,
  kDateTime,  // and TIMESTAMP
  kTime,
  kChar,  // and VARCHAR
  kText,
  kBinary,  // and VARBINARY
  kBlob,
  kEnum,
  kSet,
  kJson,
  kUuid,
};

struct ColumnType {
  Family family = Family::kOther;
  // MySQL's, in lower case: BOOLEAN is "tinyint" of length 1. SQLite's INTEGER stays "integer".
  std::string name;
  int64_t bytes = 0;  // of an integer or a float; the most that a TEXT or BLOB holds
  // The numbers in parentheses: a length, a precision, or the digits of a second's fraction.
  std::optional<int64_t> length, scale;
  bool is_unsigned = false;
  std::vector<std::string> values;  // of ENUM and SET

  bool is_text() const;  // it has a collation
  bool is_binary() const { return family == Family::kBinary || family == Family::kBlob; }
  // Such as "decimal(10,2) unsigned" or "enum('a','b')". ParseColumnType reads it.
  std::string Text() const;
  // What to declare to SQLite. It lacks the values of ENUM and SET.
  std::string Declared() const;
};

// Takes what sqlite3_column_decltype gives, and MySQL's spellings.
ColumnType ParseColumnType(std::string_view declared);
// Reads a type up to the column's first attribute. `is_stored`: only SQLite's attributes end it.
ColumnType ReadColumnType(SqlReader& in, bool is_stored);

// An AUTO_INCREMENT column must be declared INTEGER. So that a result can tell its type without
// reading the schema, the type selects one spelling of the default collation, which
// sqlite3_table_column_metadata returns.
std::string_view CounterCollation(const ColumnType& type);
// The declared type that the spelling stands for.
std::string_view CounterType(std::string_view collation);

}  // namespace sextant::schema

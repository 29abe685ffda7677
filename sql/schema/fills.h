// Fills: values for old rows that differ from the default for new rows. Core.
//
// A row that is older than a column stores no value for it, and SQLite reads the column's default
// instead. Two stored forms separate these uses of a default, so that no row has to be written:
// - Old rows have NULL. SQLite ignores a default that is not constant for them, so the new default
//   is wrapped in such an expression.
// - New rows must bring a value. The old rows' value stays as SQLite's default, behind
//   kNoDefaultMark, and the compute node refuses an INSERT that omits the column.
// No form gives old rows one value and new rows another.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sql/schema/database.h"
#include "sql/schema/table.h"

namespace sextant::schema {

// The stored form of a column's default and fill, and the reading of what follows its DEFAULT.
std::string DefaultClause(const Column& column);
void ReadDefaultClause(SqlReader& in, Column* column);

// What MySQL gives the existing rows in a new NOT NULL column without a default. It has nothing
// valid for a date, so that gets NULL.
std::string ImplicitDefault(const ColumnType& type);

// MySQL wants the default of a TEXT, BLOB or JSON in parentheses. Old rows can read it only bare.
void UnwrapAddedDefaults(Table* table);

enum class Fills { kExisting, kAlsoNew };
// Gives `after`, which has no fills, those that keep the values of the rows of `before`.
Table WithFills(const Database& database, const Table& before, Table after, Fills which);
Table WithoutFills(Table table);

// An INSERT that lists its columns, or has DEFAULT VALUES.
struct Insertion {
  std::string table;
  std::vector<std::string> columns;

  bool Omits(std::string_view column) const;
};
// Those among the first `most` INSERTs of a statement or trigger.
std::vector<Insertion> InsertionsOf(std::string_view sql, size_t most = SIZE_MAX);

}  // namespace sextant::schema

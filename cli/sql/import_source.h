// What .import is to load, from its arguments. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/sql/row_printer.h"

namespace sextant::cli {

struct ImportSource {
  std::string file;           // or | and a command that writes it
  std::string schema, table;  // no schema: where SQLite finds the table
  int64_t skip = 0;           // records
  char separator = ',';       // of fields
  char row_end = '\n';
  bool has_quotes = true;  // a field may stand in double quotes
  bool is_separator_asked = false;
  // What becomes of a record whose fields are all empty.
  enum class EmptyRows { kRefuse, kSkip, kKeep } empty_rows = EmptyRows::kRefuse;

  // As SQL names it.
  std::string QuotedTable() const;
  // The command that goes on behind the first `records`.
  std::string CommandFrom(int64_t records) const;
};

// `print` has the separator, which .separator and .mode set for both directions.
absl::StatusOr<ImportSource> ParseImport(const std::vector<std::string>& arguments,
                                         const PrintOptions& print);

// As the sqlite3 shell calls columns: with the column's number where two are alike.
std::vector<std::string> DistinctNames(std::vector<std::string> names);

}  // namespace sextant::cli

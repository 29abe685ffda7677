// See constraint_errors.h.
#include "frontend/dialect/constraint_errors.h"

#include <algorithm>
#include <string_view>

#include "common/base/text.h"

namespace sextant::mysql {
namespace {

std::string DuplicateEntry(const TableInfo& table, const UniqueKey& key,
                           const WriteFailure& failure) {
  std::string entry = key.columns.empty() ? "?" : "";
  for (const std::string& column : key.columns) {
    const auto value = failure.key_values.find(column);
    entry += Text(&column == key.columns.data() ? "" : "-",
                  value != failure.key_values.end() ? value->second : "?");
  }
  return Text("mysql:1062 Duplicate entry '", entry, "' for key '", table.name, ".", key.name, "'");
}

// MySQL's IGNORE would store the nearest value instead.
bool IsOfUnfitValue(std::string_view message) {
  constexpr std::string_view kErrors[] = {"mysql:1048 ", "mysql:1264 ", "mysql:1265 ",
                                          "mysql:1292 ", "mysql:1366 ", "mysql:1406 "};
  return std::ranges::any_of(kErrors, [&](auto error) { return message.starts_with(error); });
}

}  // namespace

std::string ConstraintError(const TableInfo& table, const WrittenTable& written,
                            const WriteFailure& failure) {
  const std::string& message = failure.message;
  if (written.ignores_errors && IsOfUnfitValue(message)) {
    return Text("mysql:1235 IGNORE is not supported for a value that does not fit:",
                message.substr(message.find(' ')));
  }
  for (const UniqueKey& key : table.unique_keys) {
    if (message == "UNIQUE constraint failed: " + key.sqlite_name)
      return DuplicateEntry(table, key, failure);
  }
  for (const ColumnInfo& column : table.columns) {
    if (message != Text("NOT NULL constraint failed: ", table.name, ".", column.name)) continue;
    return std::ranges::count(written.omitted, column.name) > 0
               ? Text("mysql:1364 Field '", column.name, "' doesn't have a default value")
               : Text("mysql:1048 Column '", column.name, "' cannot be null");
  }
  if (message != "FOREIGN KEY constraint failed") return message;
  if (written.ignores_errors)
    return "mysql:1235 IGNORE is not supported for a foreign key that fails";
  return Text(written.sets_references ? "mysql:1452 Cannot add or update a child row"
                                      : "mysql:1451 Cannot delete or update a parent row",
              ": a foreign key constraint fails");
}

}  // namespace sextant::mysql

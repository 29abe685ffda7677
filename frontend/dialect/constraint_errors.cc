// See constraint_errors.h.
#include "frontend/dialect/constraint_errors.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/base/text.h"

namespace sextant::mysql {
namespace {

std::string DuplicateEntry(const TableInfo& table, const UniqueKey& key,
                           const KeyValues& key_values) {
  std::string entry = key.columns.empty() ? "?" : "";
  for (const std::string& column : key.columns) {
    const auto value = key_values.find(column);
    entry += Text(&column == key.columns.data() ? "" : "-",
                  value != key_values.end() ? value->second : "?");
  }
  return Text("Duplicate entry '", entry, "' for key '", table.name, ".", key.name, "'");
}

}  // namespace

void ExplainConstraint(const TableInfo& table, const WrittenTable& written,
                       const KeyValues& key_values, sql::Error* error) {
  const auto say = [error](uint16_t number, std::string text) {
    error->mysql_number = number;
    error->message = std::move(text);
  };
  // MySQL's IGNORE would store the nearest value instead.
  constexpr uint16_t kOfUnfitValue[] = {1048, 1264, 1265, 1292, 1366, 1406};
  const std::string& message = error->message;
  if (written.ignores_errors && std::ranges::count(kOfUnfitValue, error->mysql_number) > 0)
    return say(1235, "IGNORE is not supported for a value that does not fit: " + message);
  for (const UniqueKey& key : table.unique_keys) {
    if (message == "UNIQUE constraint failed: " + key.sqlite_name)
      return say(1062, DuplicateEntry(table, key, key_values));
  }
  for (const ColumnInfo& column : table.columns) {
    if (message != Text("NOT NULL constraint failed: ", table.name, ".", column.name)) continue;
    if (std::ranges::count(written.omitted, column.name) > 0)
      return say(1364, Text("Field '", column.name, "' doesn't have a default value"));
    return say(1048, Text("Column '", column.name, "' cannot be null"));
  }
  if (message != "FOREIGN KEY constraint failed") return;
  if (written.ignores_errors)
    return say(1235, "IGNORE is not supported for a foreign key that fails");
  if (written.sets_references)
    return say(1452, "Cannot add or update a child row: a foreign key constraint fails");
  say(1451, "Cannot delete or update a parent row: a foreign key constraint fails");
}

}  // namespace sextant::mysql

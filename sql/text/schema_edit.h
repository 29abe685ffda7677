// What a statement does to the identity of tables and columns. Two states of a schema do not tell
// that: a dropped and an added column look like a renamed one. Core.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sextant::sql {

// Names are compared without regard to ASCII case. Whatever no edit names keeps its identity, and
// a name that was not in use is a new table or column.
struct SchemaEdit {
  std::string table;
  std::string column;    // empty: the table itself
  std::string new_name;  // empty: it is dropped

  bool operator==(const SchemaEdit&) const = default;
};
using SchemaEdits = std::vector<SchemaEdit>;

// A table that is altered in any other way is renamed to its own name.
inline SchemaEdit Altered(const std::string& table) { return {table, "", table}; }

// nullopt: the statement is neither SQLite's DROP TABLE nor its ALTER TABLE.
std::optional<SchemaEdit> EditOf(std::string_view statement);

}  // namespace sextant::sql

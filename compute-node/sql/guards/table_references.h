// Finds the names of tables in SQL text, without compiling it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sextant::sql {

// The tables and views that the statement reads, fills, updates, alters or refers to with a foreign
// key, in lower case and without quotes. The result may hold other names too, such as schemas and
// all arguments of a virtual table. SQLite accepts a string as a name, so strings count wherever a
// table can stand.
std::vector<std::string> TableReferences(std::string_view sql);

// Every word, quoted name and string of the text, in the same form.
std::vector<std::string> AllNames(std::string_view sql);

// The new name in ALTER TABLE ... RENAME TO, in lower case.
std::optional<std::string> RenameTarget(std::string_view sql);

// Lower case as SQLite compares names: ASCII only.
std::string FoldName(std::string_view name);

}  // namespace sextant::sql

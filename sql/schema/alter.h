// The clauses of ALTER TABLE, applied to a definition. Core.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "sql/schema/database.h"
#include "sql/schema/sql_reader.h"
#include "sql/schema/table.h"

namespace sextant::schema {

struct Alteration {
  Table table;  // as the clauses so far leave it
  // Old and new names. SQLite renames columns, because it also finds them in views, triggers and
  // other tables. Only clauses that were applied without any give the final table.
  std::vector<std::pair<std::string, std::string>> renamed_columns;
  std::string new_name;
  bool converts = false;  // CONVERT TO
  bool forces = false;    // FORCE
  AskedWay way;
};

// Reads all clauses. `is_renamed`: the table's columns have their new names already.
Alteration ReadAlteration(SqlReader& in, Table table, bool is_renamed);

// Refuses a change that takes from another table's foreign key what it refers to.
absl::Status CheckChildren(const Database& database, const Table& before, const Table& after);

}  // namespace sextant::schema

// Database: the rows of sqlite_schema at one moment, and the tables that they define. Core.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "sql/schema/table.h"

namespace sextant::schema {

struct Object {
  std::string type;  // table, view, index or trigger
  std::string name, table, sql;
  bool is_temporary = false;

  // With its database, for SQL.
  std::string Path() const { return (is_temporary ? "temp." : "main.") + Quoted(name); }
};

// A foreign key, seen from its parent.
struct Reference {
  std::string child;
  ForeignKey key;
};

struct Database {
  std::vector<Object> objects;  // temporary ones first, because they hide the others
  bool has_mysql_semantics = false;
  bool checks_foreign_keys = false;
  bool has_binary_collation = false;  // for new tables that name none

  // A table, view or index; triggers have names of their own. Null: there is none.
  const Object* Find(std::string_view name) const;
  // MySQL's error 1146 if there is no such table or view.
  absl::StatusOr<const Object*> FindTable(std::string_view name) const;
  // With all its indexes, and a name for each constraint.
  absl::StatusOr<Table> Load(const Object& table) const;
  // Without columns if there is no such table.
  Table LoadOrEmpty(std::string_view name) const;
  // Those that the key names, or else those of the parent's primary key.
  std::vector<std::string> ParentColumns(const ForeignKey& key) const;
  // Those of other tables.
  std::vector<Reference> ReferencesTo(std::string_view parent) const;
  // `wanted`, with a number if an object has that name.
  std::string FreeName(std::string_view wanted) const;
};

}  // namespace sextant::schema

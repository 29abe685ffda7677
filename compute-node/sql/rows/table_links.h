// TableLinks: the triggers and foreign keys through which a write to one table reaches others.
#pragma once

#include <sqlite3.h>

#include <set>
#include <string>
#include <vector>

namespace sextant::sql {

// Names of tables are in lower case.
struct TableLinks {
  struct ForeignKey {
    std::string parent;
    std::vector<std::string> from, to;  // `to` is empty if it means the parent's primary key
    bool has_parent = false;            // A dump may create the parent's table later.
  };
  std::vector<ForeignKey> foreign_keys;
  bool has_children = false;
  bool has_triggers = false;
  // This includes the triggers that the table's triggers can fire.
  std::set<std::string> filled_by_triggers;
  // The SQL of the table, of its triggers, and of its children and parents. It leaves the indexes
  // out, and changes when a parent is rebuilt.
  std::string definition;
};

// Returns a SQLite code. It only reads, so a preupdate hook may call it.
int ReadTableLinks(sqlite3* db, const std::string& folded_name, TableLinks* links);

}  // namespace sextant::sql

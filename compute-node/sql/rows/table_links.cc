// See table_links.h.
#include "compute-node/sql/rows/table_links.h"

#include <algorithm>
#include <map>

#include "common/base/text.h"
#include "compute-node/sql/guards/table_references.h"
#include "compute-node/transactions/insert_rewrite.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::sql {
namespace {

// All triggers, the table ?1, and the tables that may refer to it.
constexpr char kLinkedObjects[] =
    "SELECT type, tbl_name, sql FROM main.sqlite_schema WHERE type = 'trigger' OR "
    "(type = 'table' AND instr(lower(sql), ?1)) ORDER BY name";
constexpr char kParentDefinition[] =
    "SELECT sql || rootpage FROM main.sqlite_schema WHERE type = 'table' AND lower(name) = ?1";

void FollowTriggers(const std::multimap<std::string, std::string>& triggers,
                    const std::string& table, std::set<std::string>* seen, TableLinks* links) {
  if (!seen->insert(table).second) return;
  for (auto [trigger, end] = triggers.equal_range(table); trigger != end; ++trigger) {
    const std::string& sql = trigger->second;
    for (const std::string& name : TableReferences(sql)) {
      if (InsertsInto(sql, name)) links->filled_by_triggers.insert(name);
      FollowTriggers(triggers, name, seen, links);
    }
  }
}

}  // namespace

int ReadTableLinks(sqlite3* db, const std::string& folded_name, TableLinks* links) {
  std::multimap<std::string, std::string> triggers;
  // A definition doubles the quotes within a name.
  SqliteQuery object(db, kLinkedObjects,
                     {folded_name.substr(0, folded_name.find_first_of("\"'`"))});
  while (object.Next()) {
    const std::string table = FoldName(object.TextAt(1)), sql = object.TextAt(2);
    const bool is_trigger = object.TextAt(0) == "trigger";
    const bool is_child = !is_trigger && std::ranges::count(TableReferences(sql), folded_name) > 0;
    if (is_trigger) triggers.emplace(table, sql);
    if (is_child || table == folded_name) links->definition += sql;
    links->has_children |= is_child;
  }
  if (object.code() != SQLITE_OK) return object.code();
  links->has_triggers = triggers.contains(folded_name);
  std::set<std::string> seen;
  FollowTriggers(triggers, folded_name, &seen, links);

  enum Column { kPart = 1, kParent, kFrom, kTo };
  SqliteQuery key(db, Text("PRAGMA main.foreign_key_list(", QuotedName(folded_name), ")"));
  while (key.Next()) {
    if (key.IntegerAt(kPart) == 0) links->foreign_keys.push_back({FoldName(key.TextAt(kParent))});
    links->foreign_keys.back().from.push_back(key.TextAt(kFrom));
    if (!key.TextAt(kTo).empty()) links->foreign_keys.back().to.push_back(key.TextAt(kTo));
  }
  for (TableLinks::ForeignKey& link : links->foreign_keys) {
    SqliteQuery parent(db, kParentDefinition, {link.parent});
    link.has_parent = parent.Next();
    if (link.has_parent) links->definition += parent.TextAt(0);
    if (parent.code() != SQLITE_OK) return parent.code();
  }
  return key.code();
}

}  // namespace sextant::sql

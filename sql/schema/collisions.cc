// See collisions.h.
#include "sql/schema/collisions.h"

#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "sql/collation/names.h"
#include "sql/text/sqlite_message.h"

namespace sextant::schema {
namespace {

constexpr int kMostCollisions = 10;

// SQL for a text such as 'Ann', 7.
std::string ValuesText(const Index& index) {
  std::vector<std::string> values;
  for (const KeyPart& part : index.parts) {
    values.push_back(Text("substr(quote(", Quoted(part.column), "), 1, 60)"));
  }
  return absl::StrJoin(values, " || ', ' || ");
}

// SQL for a text such as 'Émile' (id 4).
std::string RowText(const Table& table, const Index& index) {
  const Index* const key = table.PrimaryKey();
  if (key == nullptr || index.is_primary()) return ValuesText(index);
  const std::string name = key->parts.size() == 1 ? key->parts[0].column : "primary key";
  return Text(ValuesText(index), " || ", Quoted(Text(" (", name, " "), '\''), " || ",
              ValuesText(*key), " || ')'");
}

// The clauses that group the rows as the key will. Empty: no collation of it changes, or the key
// has more than the present columns.
std::string GroupsOfKey(const Table& before, const Table& after, const Index& index) {
  std::vector<std::string> conditions, keys;
  bool changes = false;
  for (const KeyPart& part : index.parts) {
    const Column *const old = before.Find(part.column), *const column = after.Find(part.column);
    if (old == nullptr || column == nullptr || column->is_added) return "";
    const sql::Collation collation =
        sql::CollationOfSqlite(part.collation.empty() ? column->collation : part.collation);
    changes |= !IsSameName(old->collation, column->collation) && old->type.is_text();
    const std::string name = Quoted(part.column);
    conditions.push_back(name + " NOTNULL");
    keys.push_back(Text(part.prefix > 0 ? Text("substr(", name, ", 1, ", part.prefix, ")") : name,
                        " COLLATE ", sql::SqliteName(collation)));
  }
  if (!changes) return "";
  return Text(" WHERE ", absl::StrJoin(conditions, " AND "), " GROUP BY ",
              absl::StrJoin(keys, ", "));
}

}  // namespace

void CheckCollisions(const Object& object, const Table& before, const Table& after, Steps* steps) {
  for (const Index& index : after.indexes) {
    const bool is_partial = !index.is_in_table && !index.tail.empty();
    const std::string groups =
        index.is_unique && !is_partial ? GroupsOfKey(before, after, index) : "";
    if (groups.empty()) continue;
    const std::string row = RowText(before, index);
    const std::string error = sql::WithMysqlNumber(
        1062, Text("Duplicate entry for key '", object.name, ".", index.name,
                   "' under the new collation. Change or delete rows, so that these differ: "));
    steps->push_back(
        Text("SELECT mysql_fail(", Quoted(error, '\''),
             " || group_concat(equal, '; ') || iif(count(*) = ", kMostCollisions,
             ", '; there may be more', '')) FROM (SELECT min(", row, ") || ' and ' || max(", row,
             ") || iif(count(*) > 2, ' and ' || (count(*) - 2) || ' more', '') AS equal FROM ",
             object.Path(), groups, " HAVING count(*) > 1 LIMIT ", kMostCollisions,
             ") HAVING count(*) > 0"));
  }
}

}  // namespace sextant::schema

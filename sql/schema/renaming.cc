// See renaming.h.
#include "sql/schema/renaming.h"

#include <algorithm>
#include <set>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::schema {
namespace {

using LowerNames = std::set<std::string>;

void CreateAgain(const Object& object, Steps* steps) {
  SqlReader in(object.sql);
  in.Expect("CREATE");
  const std::string_view kind = in.Take().text;
  in.Name();
  steps->push_back(Text("DROP ", kind, " IF EXISTS ", object.Path()));
  steps->push_back(Text("CREATE ", kind, " ", object.Path(), in.rest()));
}

// All triggers of a table are created again, because they fire in the order of their creation.
void RestoreUsers(const Database& database, const LowerNames& passed_on, const LowerNames& renamed,
                  Steps* steps) {
  LowerNames owners;
  for (const Object& object : database.objects) {
    const auto is_named = [&](const std::string& name) { return HasName(object.sql, name); };
    if ((object.type != "view" && object.type != "trigger") ||
        renamed.contains(Lower(object.table)) || std::ranges::none_of(passed_on, is_named)) {
      continue;
    }
    owners.insert(Lower(object.table));
    if (object.type == "view") CreateAgain(object, steps);
  }
  for (const Object& object : database.objects) {
    if (object.type == "trigger" && owners.contains(Lower(object.table)))
      CreateAgain(object, steps);
  }
}

// When a copy takes the place of its table, MySQL's triggers that filled it name a table that is
// gone. SQLite's follow the copy, and the action of a foreign key would fire them with outdated
// rows. Returns a warning if any is dropped for that reason.
std::string DropTriggersOfSwap(const Database& database, const sql::SchemaEdits& renamings,
                               Steps* steps) {
  if (renamings.size() != 2 || !IsSameName(renamings[0].table, renamings[1].new_name)) return "";
  const Object table{.name = renamings[0].table};
  if (database.LoadOrEmpty(table.name).foreign_keys.empty()) return "";
  std::string warning;
  for (const Object& trigger : database.objects) {
    if (!IsTriggerOf(trigger, table) || !HasName(trigger.sql, renamings[1].table)) continue;
    steps->push_back("DROP TRIGGER " + trigger.Path());
    warning =
        Text("the triggers of ", table.name, " that name ", renamings[1].table, " were dropped");
  }
  return warning;
}

}  // namespace

absl::Status CheckNoViews(const Database& database, std::string_view table) {
  for (const Object& object : database.objects) {
    if (!database.has_mysql_semantics || object.type != "view" || !HasName(object.sql, table))
      continue;
    return Unsupported(Text("renaming ", table, " while the view ", object.name, " names it"),
                       "drop the view, and create it afterwards");
  }
  return absl::OkStatus();
}

// Each pair sees the names that those before it have left, so SQLite checks them.
absl::StatusOr<std::string> RenameTables(const Database& database,
                                         const sql::SchemaEdits& renamings, Steps* steps) {
  LowerNames renamed, passed_on;
  for (const sql::SchemaEdit& each : renamings) {
    steps->push_back(
        Text("ALTER TABLE ", Quoted(each.table), " RENAME TO ", Quoted(each.new_name)));
    renamed.insert(Lower(each.table));
    passed_on.erase(Lower(each.table));
    if (renamed.contains(Lower(each.new_name))) passed_on.insert(Lower(each.new_name));
  }
  for (const sql::SchemaEdit& each : renamings) {
    if (!passed_on.contains(Lower(each.table))) RETURN_IF_ERROR(CheckNoViews(database, each.table));
  }
  RestoreUsers(database, passed_on, renamed, steps);
  return DropTriggersOfSwap(database, renamings, steps);
}

}  // namespace sextant::schema

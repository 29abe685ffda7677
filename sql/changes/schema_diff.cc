// See schema_diff.h.
#include "sql/changes/schema_diff.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "common/auth/user_table.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/changes/table_shape.h"
#include "sql/shard/own_tables.h"
#include "sql/text/virtual_table.h"

namespace sextant::changes {
namespace {

using Origins = std::vector<std::optional<size_t>>;

// By the name of a table or an index.
std::map<std::string, PageNumber> RootsOf(const std::vector<sql::Row>& schema) {
  std::map<std::string, PageNumber> roots;
  for (const sql::Row& row : schema) {
    const auto* const name = std::get_if<std::string>(&row[1]);
    const auto* const root = std::get_if<int64_t>(&row[3]);
    if (name && root && *root > 0) roots[*name] = static_cast<PageNumber>(*root);
  }
  return roots;
}

// For each column of `b`, its place in `a`. Empty: no ALTER TABLE of SQLite leads there.
Origins GuessOrigins(const TableShape& a, const TableShape& b) {
  const bool is_drop = b.columns.size() < a.columns.size();
  Origins origins;
  for (size_t i = 0; i < b.columns.size(); ++i) {
    const Column& column = b.columns[i];
    const auto namesake = std::find_if(a.columns.begin(), a.columns.end(), [&](const Column& c) {
      return absl::EqualsIgnoreCase(c.name, column.name);
    });
    std::optional<size_t> origin;
    if (namesake != a.columns.end()) origin = static_cast<size_t>(namesake - a.columns.begin());
    if (is_drop) {
      if (!origin || namesake->name != column.name || (i > 0 && origin < origins.back())) return {};
    } else {
      if (origin.value_or(i) != i) return {};
      if (i < a.columns.size()) origin = i;
    }
    if (origin && a.columns[*origin].type != column.type) return {};
    origins.push_back(origin);
  }
  return origins;
}

// The name that a table, or a column of it, had before the edits. nullopt: it is new.
std::optional<std::string> FormerName(const sql::SchemaEdits& edits, std::string table,
                                      std::optional<std::string> column = std::nullopt) {
  for (auto edit = edits.rbegin(); edit != edits.rend(); ++edit) {
    const bool is_of_table = edit->column.empty();
    if (!is_of_table && !(column && absl::EqualsIgnoreCase(edit->table, table))) continue;
    std::string& name = is_of_table ? table : *column;
    const std::string& from = is_of_table ? edit->table : edit->column;
    if (!edit->new_name.empty() && absl::EqualsIgnoreCase(edit->new_name, name)) {
      name = from;
    } else if (absl::EqualsIgnoreCase(from, name)) {
      return std::nullopt;
    }
  }
  return absl::AsciiStrToLower(column.value_or(table));
}

// Each name is taken once, whatever the edits say.
template <typename Value>
std::optional<Value> TakeNamed(const std::optional<std::string>& name,
                               std::map<std::string, Value>* by_name) {
  if (!name || !by_name->contains(*name)) return std::nullopt;
  return by_name->extract(*name).mapped();
}

Origins RecordedOrigins(const TableShape& a, const TableShape& b, const sql::SchemaEdits& edits) {
  std::map<std::string, size_t> places;
  for (size_t i = 0; i < a.columns.size(); ++i) {
    places[absl::AsciiStrToLower(a.columns[i].name)] = i;
  }
  Origins origins;
  for (const Column& column : b.columns) {
    origins.push_back(TakeNamed(FormerName(edits, b.name, column.name), &places));
  }
  return origins;
}

// For each table of `now`, the one that it was, or null.
std::vector<const Tree*> FormerTables(const std::vector<Tree>& old, const std::vector<Tree>& now,
                                      const std::optional<sql::SchemaEdits>& edits) {
  std::map<std::string, const Tree*> by_name;
  std::map<PageNumber, const Tree*> gone;  // by root, which a rename keeps
  for (const Tree& table : old) {
    by_name[absl::AsciiStrToLower(table.shape->name)] = &table;
    if (FindTable(now, table.shape->name) == nullptr) gone[table.root] = &table;
  }
  std::vector<const Tree*> former;
  for (const auto& [shape, root, key_root] : now) {
    const Tree* was = edits ? TakeNamed(FormerName(*edits, shape->name), &by_name).value_or(nullptr)
                            : FindTable(old, shape->name);
    if (!edits && was == nullptr && gone.contains(root)) was = gone.extract(root).mapped();
    former.push_back(was);
  }
  return former;
}

// Whether the first `count` columns are the old ones, in their order.
bool KeepsPlaces(const Origins& origins, size_t count) {
  for (size_t i = 0; i < count; ++i) {
    if (i == origins.size() || origins[i] != i) return false;
  }
  return true;
}

Alteration Choose(const SchemaChange& alter, bool is_recorded, const ChooseAlteration& choose) {
  const Alteration how = choose            ? choose(alter)
                         : KeepsKey(alter) ? Alteration::kSimple
                                           : Alteration::kNewTable;
  return is_recorded || how == Alteration::kSimple ? how : Alteration::kNewTable;
}

Shape Renamed(TableShape shape, std::string name) {
  shape.name = std::move(name);
  return std::make_shared<const TableShape>(std::move(shape));
}

// A rename waits until its new name is free. Where tables swap names, one takes a reserved name
// in between.
void AddRenames(std::vector<SchemaChange> renames, std::vector<SchemaChange>* out) {
  std::set<std::string> taken;
  for (const SchemaChange& rename : renames) taken.insert(rename.before->name);
  while (!renames.empty()) {
    const auto next = std::ranges::find_if(
        renames, [&](const SchemaChange& rename) { return !taken.contains(rename.after->name); });
    if (next != renames.end()) {
      out->push_back(*next);
      renames.erase(next);
    } else {
      Shape& before = renames.front().before;
      const Shape spare = Renamed(*before, Text(auth::kReservedStem, "_renamed"));
      out->push_back({SchemaChange::Kind::kRename, std::exchange(before, spare), spare});
    }
    taken.erase(out->back().before->name);
  }
}

bool KeepsRecords(const TableShape& a, const TableShape& b) {
  const auto reads_alike = [](const Column& x, const Column& y) {
    return x.affinity == y.affinity && x.fill == y.fill;
  };
  return a.columns.size() <= b.columns.size() && a.fields.size() <= b.fields.size() &&
         a.rowid_column == b.rowid_column && a.is_without_rowid == b.is_without_rowid &&
         std::equal(a.fields.begin(), a.fields.end(), b.fields.begin()) &&
         std::equal(a.columns.begin(), a.columns.end(), b.columns.begin(), reads_alike);
}

// The text without the table's name, which a rename rewrites.
std::string_view BodyOf(const TableShape& shape) {
  return std::string_view(shape.sql).substr(std::min(shape.sql.find('('), shape.sql.size()));
}

}  // namespace

const Tree* FindTable(const std::vector<Tree>& tables, const std::string& name) {
  const auto found = std::partition_point(tables.begin(), tables.end(),
                                          [&](const Tree& t) { return t.shape->name < name; });
  return found != tables.end() && found->shape->name == name ? &*found : nullptr;
}

Tree SchemaTree() {
  TableShape shape{.name = "sqlite_schema", .columns = std::vector<Column>(5)};
  shape.fields = {0, 1, 2, 3, 4};
  return {std::make_shared<const TableShape>(std::move(shape)), 1};
}

absl::StatusOr<std::vector<Tree>> ToldTables(const std::vector<sql::Row>& schema,
                                             const TableFilter& filter,
                                             const std::vector<Tree>& known, Scope scope) {
  std::set<std::string> wanted;
  for (const std::string& name : filter) wanted.insert(absl::AsciiStrToLower(name));
  std::set<std::string> left_out = {auth::kUserTable};
  std::map<std::string, std::pair<const std::string*, PageNumber>> stored;
  for (const sql::Row& row : schema) {
    if (row[0] != sql::Value("table")) continue;
    const auto* const name = std::get_if<std::string>(&row[1]);
    const auto* const root = std::get_if<int64_t>(&row[3]);
    const auto* const sql = std::get_if<std::string>(&row[4]);
    if (!name || !root || !sql || *root < 0 || *root > UINT32_MAX) {
      return DamagedPage(1, "a row of sqlite_schema is malformed");
    }
    if (*sql == shard::kDecisionsDefinition && scope == Scope::kDatabase) return ShardRefusal();
    if (*root != 0) {
      stored[*name] = {sql, static_cast<PageNumber>(*root)};
      continue;
    }
    for (const std::string& suffix : sql::ShadowSuffixes(*sql)) {
      left_out.insert(Text(absl::AsciiStrToLower(*name), "_", suffix));
    }
  }
  std::map<std::string, PageNumber> roots = RootsOf(schema);
  std::vector<Tree> tables;
  for (const auto& [name, definition] : stored) {
    const std::string lower = absl::AsciiStrToLower(name);
    if (shard::IsOwnDefinition(*definition.first) != (scope == Scope::kOwnTables)) continue;
    if (lower.starts_with("sqlite_") || left_out.contains(lower)) continue;
    if (!wanted.empty() && !wanted.contains(lower)) continue;
    const Tree* const old = FindTable(known, name);
    const bool is_known = old != nullptr && old->shape->sql == *definition.first;
    ASSIGN_OR_RETURN(Shape shape, is_known ? old->shape : ShapeOf(name, *definition.first));
    const PageNumber key_root = roots[shape->key_index];
    tables.push_back({std::move(shape), definition.second, key_root});
  }
  return tables;
}

bool KeepsKey(const SchemaChange& alter) {
  const TableShape &a = *alter.before, &b = *alter.after;
  return a.has_added_key == b.has_added_key &&
         std::equal(a.key.begin(), a.key.end(), b.key.begin(), b.key.end(),
                    [&](size_t was, size_t is) { return alter.origins[is] == was; });
}

SchemaDiff CompareSchemas(const std::vector<Tree>& old, const std::vector<Tree>& now,
                          const std::optional<sql::SchemaEdits>& edits,
                          const ChooseAlteration& choose) {
  using Kind = SchemaChange::Kind;
  const std::vector<const Tree*> former = FormerTables(old, now, edits);
  SchemaDiff diff{.origins = std::vector<SchemaDiff::Origin>(now.size())};
  std::vector<SchemaChange> renames, others;
  std::set<const Tree*> kept;
  for (size_t i = 0; i < now.size(); ++i) {
    const Shape &shape = now[i].shape, was = former[i] != nullptr ? former[i]->shape : nullptr;
    const Origins origins = was == nullptr ? Origins()
                            : edits        ? RecordedOrigins(*was, *shape, *edits)
                                           : GuessOrigins(*was, *shape);
    const bool keeps_places = was != nullptr && KeepsPlaces(origins, was->columns.size());
    const bool is_altered = !origins.empty() && (!keeps_places || BodyOf(*was) != BodyOf(*shape));
    const bool is_renamed = !origins.empty() && was->name != shape->name;
    const Shape before = is_renamed ? Renamed(is_altered ? *was : *shape, shape->name) : was;
    const SchemaChange alter{Kind::kAlter, before, shape, origins};
    const Alteration how = origins.empty() ? Alteration::kNewTable
                           : is_altered    ? Choose(alter, edits.has_value(), choose)
                                           : Alteration::kSimple;
    if (how == Alteration::kNewTable) {
      others.push_back({Kind::kCreate, nullptr, shape});
      continue;
    }
    kept.insert(former[i]);
    if (is_renamed) renames.push_back({Kind::kRename, was, before});
    if (is_altered) others.push_back(alter);
    if (how == Alteration::kEmptied) continue;
    const bool tells_all = how == Alteration::kAllRows;
    const bool keeps_records = !tells_all && keeps_places && KeepsRecords(*was, *shape);
    diff.origins[i] = {*former[i], {origins, keeps_records, tells_all}};
  }
  for (const Tree& table : old) {
    if (!kept.contains(&table)) diff.changes.push_back({Kind::kDrop, table.shape, nullptr});
  }
  AddRenames(std::move(renames), &diff.changes);
  diff.changes.insert(diff.changes.end(), others.begin(), others.end());
  return diff;
}

}  // namespace sextant::changes

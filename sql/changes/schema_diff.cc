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

// For each column of `b`, its place in `a`. Empty: no ALTER TABLE leads there.
Origins OriginsOf(const TableShape& a, const TableShape& b) {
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
  const bool has_same_key = std::equal(a.key.begin(), a.key.end(), b.key.begin(), b.key.end(),
                                       [&](size_t was, size_t is) { return origins[is] == was; });
  return has_same_key && a.has_added_key == b.has_added_key ? origins : Origins();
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
                                             const std::vector<Tree>& known) {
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
    if (*sql == shard::kDecisionsDefinition) {
      return absl::UnimplementedError(
          "row changes and MySQL replicas do not work with shards: each shard has a log of its "
          "own. Use `sextant volume export` for a copy of all rows");
    }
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
    const bool is_own = lower.starts_with("sqlite_") || shard::IsOwnDefinition(*definition.first);
    if (is_own || left_out.contains(lower)) continue;
    if (!wanted.empty() && !wanted.contains(lower)) continue;
    const Tree* const old = FindTable(known, name);
    const bool is_known = old != nullptr && old->shape->sql == *definition.first;
    ASSIGN_OR_RETURN(Shape shape, is_known ? old->shape : ShapeOf(name, *definition.first));
    const PageNumber key_root = roots[shape->key_index];
    tables.push_back({std::move(shape), definition.second, key_root});
  }
  return tables;
}

SchemaDiff CompareSchemas(const std::vector<Tree>& old, const std::vector<Tree>& now,
                          const CanAlter& can_alter) {
  using Kind = SchemaChange::Kind;
  std::map<PageNumber, const Tree*> gone;  // by root, which a rename keeps
  for (const Tree& table : old) {
    if (FindTable(now, table.shape->name) == nullptr) gone[table.root] = &table;
  }
  SchemaDiff diff;
  std::set<const Tree*> kept;
  for (const auto& [shape, root, key_root] : now) {
    const Tree* was = FindTable(old, shape->name);
    if (was == nullptr && gone.contains(root)) was = gone.extract(root).mapped();
    Origins origins = was != nullptr ? OriginsOf(*was->shape, *shape) : Origins();
    Shape before = origins.empty() ? nullptr : was->shape;
    const bool is_altered = before && BodyOf(*before) != BodyOf(*shape);
    if (before && before->name != shape->name) {
      TableShape renamed = is_altered ? *before : *shape;
      renamed.name = shape->name;
      before = std::make_shared<const TableShape>(std::move(renamed));
    }
    const SchemaChange alter{Kind::kAlter, before, shape, origins};
    if (!before || (is_altered && can_alter && !can_alter(alter))) {
      diff.changes.push_back({Kind::kCreate, nullptr, shape});
      diff.origins.emplace_back();
      continue;
    }
    kept.insert(was);
    if (before != was->shape) diff.changes.push_back({Kind::kRename, was->shape, before});
    if (is_altered) diff.changes.push_back(alter);
    diff.origins.push_back({*was, {std::move(origins), KeepsRecords(*was->shape, *shape)}});
  }
  for (const Tree& table : old) {
    if (!kept.contains(&table)) diff.changes.push_back({Kind::kDrop, table.shape, nullptr});
  }
  const auto rank = [](const SchemaChange& change) {
    return change.kind == Kind::kDrop ? 0 : change.kind == Kind::kRename ? 1 : 2;
  };
  std::stable_sort(diff.changes.begin(), diff.changes.end(),
                   [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
  return diff;
}

}  // namespace sextant::changes

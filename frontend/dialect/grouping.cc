// See grouping.h.
#include "frontend/dialect/grouping.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "frontend/dialect/functions.h"
#include "sql/schema/sql_reader.h"

namespace sextant::mysql {
namespace {

// The work grows with their square. A query with more of them passes.
constexpr size_t kMaxGroupingTerms = 200;

bool IsSameExpression(const Expr& a, const Expr& b) {
  return a.kind == b.kind && a.is_negated == b.is_negated && a.source == b.source &&
         EqualsIgnoringCase(a.text, b.text) && std::ranges::equal(a.args, b.args, IsSameExpression);
}

// Finds the columns that have one value in each group.
class Groups {
 public:
  // False: too little is known.
  bool Read(const SelectCore& core, const Typer& typer) {
    for (const Source& source : core.from) {
      const TableInfo* const table = typer.Find(source);
      if (table == nullptr || table->is_view || source.is_natural || !source.using_columns.empty())
        return false;
      tables_[&source] = table;
      if (source.on.has_value()) AddEqualities(*source.on);
    }
    if (core.where.has_value()) AddEqualities(*core.where);
    for (const Expr& key : core.group) {
      if (keys_.size() > kMaxGroupingTerms || !AddKey(key, core.columns)) return false;
    }
    if (equalities_.size() > kMaxGroupingTerms) return false;
    while (Spread()) continue;
    return true;
  }

  // The name of a column in it that varies within a group. Empty: there is none.
  std::string FindVarying(const Expr& expr) const {
    const auto is_it = [&](const Expr* key) { return IsSameExpression(*key, expr); };
    if (IsAggregate(expr) || expr.text == "ANY_VALUE" || std::ranges::any_of(keys_, is_it))
      return "";
    for (const auto& [source, table] : tables_) {
      const bool is_all =
          expr.kind == Expr::kStar &&
          (expr.table.empty() || EqualsIgnoringCase(expr.table, source->visible_name()));
      if (!is_all && source != expr.source) continue;
      for (const ColumnInfo& column : table->columns) {
        if ((is_all || &column == expr.column) && !column.is_generated &&
            !fixed_.contains({source, &column}))
          return Text(source->visible_name(), ".", column.name);
      }
    }
    for (const Expr& arg : expr.args) {
      if (arg.kind == Expr::kStar) continue;  // of COUNT(*) OVER ()
      if (std::string name = FindVarying(arg); !name.empty()) return name;
    }
    return "";
  }

 private:
  void AddEqualities(const Expr& condition) {
    if (condition.kind == Expr::kBinary && condition.text == "AND") {
      for (const Expr& part : condition.args) AddEqualities(part);
    } else if (!condition.is_negated && condition.args.size() == 2 &&
               (condition.text == "=" || condition.kind == Expr::kIn)) {
      equalities_.emplace_back(&condition.args.front(), &condition.args.back());
      equalities_.emplace_back(&condition.args.back(), &condition.args.front());
    }
  }

  // It may also be the position or the alias of a result column.
  bool AddKey(const Expr& key, const std::vector<ResultColumn>& columns) {
    size_t position = 0;
    if (key.kind == Expr::kNumber) std::from_chars(key.text.begin(), key.text.end(), position);
    keys_.push_back(&key);
    for (size_t i = 0; i < columns.size(); ++i) {
      if (columns[i].value.kind == Expr::kStar && i < position) return false;
      const bool is_alias =
          key.kind == Expr::kColumn && EqualsIgnoringCase(key.text, columns[i].alias.value_or(""));
      if (is_alias || i + 1 == position) keys_.push_back(&columns[i].value);
    }
    return true;
  }

  bool IsIdentified(const Source* source, const TableInfo& table) const {
    const auto is_fixed = [&](const std::string& name) {
      const auto column = std::ranges::find(table.columns, name, &ColumnInfo::name);
      return fixed_.contains({source, &*column}) &&
             (column->is_not_null || column->is_rowid || compared_.contains(&*column));
    };
    return std::ranges::any_of(table.unique_keys, [&](const UniqueKey& key) {
      return !key.columns.empty() && std::ranges::all_of(key.columns, is_fixed);
    });
  }

  // Returns whether it has found more.
  bool Spread() {
    const size_t before = fixed_.size();
    for (const Expr* key : keys_) fixed_.emplace(key->source, key->column);
    for (const auto& [column, other] : equalities_) {
      compared_.insert(column->column);
      if (FindVarying(*other).empty()) fixed_.emplace(column->source, column->column);
    }
    for (const auto& [source, table] : tables_) {
      if (!IsIdentified(source, *table)) continue;
      for (const ColumnInfo& column : table->columns) fixed_.emplace(source, &column);
    }
    return fixed_.size() > before;
  }

  std::map<const Source*, const TableInfo*> tables_;
  std::vector<const Expr*> keys_;
  std::vector<std::pair<const Expr*, const Expr*>> equalities_;
  std::set<const ColumnInfo*> compared_;  // by "=", so they are not NULL
  std::set<std::pair<const Source*, const ColumnInfo*>> fixed_;
};

}  // namespace

absl::Status CheckGrouping(const SelectCore& core, const Limits* limits, const Typer& typer) {
  const bool has_keys = !core.group.empty();
  if (!has_keys && std::ranges::none_of(core.columns, HasAggregate, &ResultColumn::value))
    return absl::OkStatus();
  Groups groups;
  if (!groups.Read(core, typer)) return absl::OkStatus();
  std::vector<const Expr*> shown;
  shown.reserve(core.columns.size());
  for (const ResultColumn& column : core.columns) shown.push_back(&column.value);
  if (has_keys && limits != nullptr) {
    for (const Ordering& key : limits->order) shown.push_back(&key.value);
  }
  for (const Expr* expr : shown) {
    const std::string name = groups.FindVarying(*expr);
    if (name.empty()) continue;
    return schema::NumberedError(
        has_keys ? 1055 : 1140,
        Text("the column '", name,
             "' is not in GROUP BY and does not depend on it; this is "
             "incompatible with sql_mode=only_full_group_by: add it, or use ANY_VALUE()"));
  }
  return absl::OkStatus();
}

}  // namespace sextant::mysql

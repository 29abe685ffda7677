// See types.h: the columns that a star stands for.
#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "frontend/dialect/tokens.h"
#include "frontend/dialect/types.h"

namespace sextant::mysql {
namespace {

bool MergesColumns(const Source& source) {
  return source.is_natural || !source.using_columns.empty();
}

bool HasMerge(const std::vector<Source>& sources) {
  return std::ranges::any_of(
      sources, [](const Source& one) { return MergesColumns(one) || HasMerge(one.nested); });
}

std::set<std::string> UpperNames(const TypedColumns& columns) {
  std::set<std::string> names;
  for (const TypedColumn& column : columns) names.insert(Upper(column.name));
  return names;
}

// The common columns, the others of the first table, and those of the second. In a RIGHT JOIN the
// right table is the first. Empty: a table lacks a column of USING.
TypedColumns MergedColumns(TypedColumns first, TypedColumns second, const Source& join) {
  if (join.join.starts_with("RIGHT")) std::swap(first, second);
  const std::set<std::string> of_first = UpperNames(first), of_second = UpperNames(second);
  std::set<std::string> common = join.is_natural ? of_first : std::set<std::string>();
  for (const std::string_view name : join.using_columns) common.insert(Upper(name));
  const size_t missing = std::erase_if(common, [&](const std::string& name) {
    return !of_first.contains(name) || !of_second.contains(name);
  });
  if (missing > 0 && !join.is_natural) return {};
  const auto is_common = [&](const TypedColumn& one) { return common.contains(Upper(one.name)); };
  std::stable_partition(first.begin(), first.end(), is_common);
  std::erase_if(second, is_common);
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

}  // namespace

bool HasParentheses(const std::vector<Source>& sources) {
  return std::ranges::any_of(sources, [](const Source& one) { return !one.nested.empty(); });
}

bool HasStar(const SelectCore& core) {
  return core.columns.empty() || std::ranges::any_of(core.columns, [](const ResultColumn& one) {
           return one.value.kind == Expr::kStar;
         });
}

TypedColumns Typer::ResolveStar(const ResultColumn& star, const std::vector<Source>& from) {
  const std::string_view name = star.value.table;
  Spend(tables_.size());
  const bool is_merged = name.empty() && cursor_.ok() && HasMerge(from);
  star.needs_name = HasParentheses(from);
  const bool is_spelled_out = is_merged || star.needs_name ? stars_ != Stars::kNone
                                                           : stars_ == Stars::kOuter && depth_ == 1;
  TypedColumns columns;
  if (is_merged && is_spelled_out) columns = ColumnsOfJoin(from);
  for (size_t i = own_tables_; i < tables_.size() && !is_merged && cursor_.ok(); ++i) {
    const Visible& table = tables_[i];
    if (!name.empty() && !EqualsIgnoringCase(table.name, name)) continue;
    if (table.columns.empty() || columns.size() >= kMaxColumns) return {};
    for (const TypedColumn& one : table.columns) columns.emplace_back(one).source = table.source;
  }
  for (TypedColumn& column : columns) column.value = nullptr;
  if (!is_spelled_out) return columns;
  // Only SQLite allows a derived table without a name, or with one name for two columns.
  std::set<std::pair<const Source*, std::string>> seen;
  for (const TypedColumn& column : columns) {
    const bool has_name = !column.source->visible_name().empty() &&
                          seen.emplace(column.source, Upper(column.name)).second;
    if (!has_name) return is_merged ? TypedColumns() : columns;
  }
  cursor_.Fail(memory_.Grow(columns.size() * sizeof(Expr)));
  for (const TypedColumn& column : columns) star.spelled_out.push_back(column.Reference());
  return columns;
}

// A comma binds more loosely than JOIN. Only SQLite has FULL JOIN.
TypedColumns Typer::ColumnsOfJoin(const std::vector<Source>& sources) {
  TypedColumns all, joined;  // before and behind the last comma
  for (const Source& source : sources) {
    TypedColumns right = ColumnsOfOperand(source);
    const size_t count = all.size() + joined.size() + right.size();
    Spend(count);
    if (right.empty() || count > 2 * kMaxColumns || source.join.starts_with("FULL")) return {};
    if (source.join == ",") {
      all.insert(all.end(), joined.begin(), joined.end());
      joined.clear();
    }
    if (MergesColumns(source)) {
      joined = MergedColumns(std::move(joined), std::move(right), source);
    } else {
      joined.insert(joined.end(), right.begin(), right.end());
    }
    if (joined.empty() || !cursor_.ok()) return {};
  }
  all.insert(all.end(), joined.begin(), joined.end());
  return all;
}

TypedColumns Typer::ColumnsOfOperand(const Source& source) {
  if (!source.nested.empty()) return ColumnsOfJoin(source.nested);
  Spend(tables_.size());
  const auto table = std::ranges::find(tables_, &source, &Visible::source);
  TypedColumns columns = table != tables_.end() ? table->columns : TypedColumns();
  for (TypedColumn& column : columns) column.source = &source;
  return columns;
}

}  // namespace sextant::mysql

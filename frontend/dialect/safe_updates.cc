// See safe_updates.h. MySQL asks its optimizer, and this goes by the form of the condition.
#include "frontend/dialect/safe_updates.h"

#include <algorithm>
#include <span>

#include "frontend/dialect/name_list.h"
#include "frontend/dialect/schema.h"
#include "sql/schema/sql_reader.h"

namespace sextant::mysql {
namespace {

bool ReadsTable(const Expr& expr, const Source& table) {
  return expr.source == &table ||
         std::ranges::any_of(expr.args, [&](const Expr& arg) { return ReadsTable(arg, table); });
}

// A text is compared with a number as a number, which its index cannot do.
bool IsKeyFor(const Expr& key, std::span<const Expr> values, const Source& table) {
  const Expr& first = key.kind == Expr::kRow ? key.args[0] : key;
  if (first.source != &table || first.column == nullptr || !first.column->leads_index) return false;
  return std::ranges::none_of(values, [&](const Expr& value) {
    return ReadsTable(value, table) || (key.type.is_string() && value.type.is_number());
  });
}

bool UsesKey(const Expr& condition, const Source& table) {
  const std::span<const Expr> args = condition.args;
  const auto uses_key = [&](const Expr& part) { return UsesKey(part, table); };
  if (condition.kind == Expr::kIn || condition.kind == Expr::kBetween)
    return IsKeyFor(args[0], args.subspan(1), table);
  if (condition.kind != Expr::kBinary) return false;
  if (condition.text == "AND") return std::ranges::any_of(args, uses_key);
  if (condition.text == "OR") return std::ranges::all_of(args, uses_key);
  if (condition.text == "LIKE") {
    const bool has_prefix = args[1].text.find_first_of("%_") != 0;
    return has_prefix && !condition.is_negated && args[0].type.is_string() &&
           IsKeyFor(args[0], args.subspan(1), table);
  }
  return IsListed("=,<>,<,<=,>,>=,IS", condition.text) &&
         (IsKeyFor(args[0], args.last(1), table) || IsKeyFor(args[1], args.first(1), table));
}

}  // namespace

absl::Status CheckSafeUpdate(const Filter& filter, const Source& changed) {
  if (filter.limits.limit.has_value()) return absl::OkStatus();
  if (filter.where.has_value() && UsesKey(*filter.where, changed)) return absl::OkStatus();
  return schema::NumberedError(
      1175, "sql_safe_updates is on: compare a key of the changed table in WHERE, or add LIMIT");
}

}  // namespace sextant::mysql

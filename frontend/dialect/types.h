// Typer: finds the columns that names refer to, and MySQL's type of each expression.
//
// It notes both in the tree, in place of what an earlier Typer noted. What it cannot find has the
// type kUnknown, and is left to SQLite.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "frontend/dialect/cursor.h"
#include "frontend/dialect/schema.h"
#include "frontend/dialect/tree.h"

namespace sextant::mysql {

// Of a column's declaration or of a CAST, in upper or lower case.
ValueType TypeNamed(std::string_view declared);
// What a result column of this type declares. Empty: its values tell.
std::string DeclaredType(ValueType type, bool has_mysql_semantics);
// The type that holds the values of both.
ValueType Merge(ValueType a, ValueType b);
// Gives `type` the collation of `other`, if that prevails.
void AddCollation(ValueType other, ValueType* type);
sql::Collation CollationOf(ValueType type, sql::Collation of_literal = sql::Collation::kGeneral);
// Whether its result has a star, is a query in parentheses, or is VALUES.
bool HasStar(const SelectCore& core);
// Whether a join among them is in parentheses.
bool HasParentheses(const std::vector<Source>& sources);
// The type of a value in arithmetic.
ValueType NumericType(const Expr& expr);
ValueType TypeOfArithmetic(const Expr& left, std::string_view name, const Expr& right);
ValueType TypeOfColumn(const ColumnInfo& column);

struct TypedColumn {
  std::string_view name;
  ValueType type;
  const ColumnInfo* info = nullptr;
  const Source* source = nullptr;
  const Expr* value = nullptr;  // of a result column that is not part of a star

  Expr Reference() const {
    return {.kind = Expr::kColumn,
            .text = name,
            .table = source != nullptr ? source->visible_name() : "",
            .type = type,
            .column = info,
            .source = source};
  }
};
using TypedColumns = std::vector<TypedColumn>;

class Typer {
 public:
  // Which stars are spelled out, with mysql_semantics. kMerged: those over USING, NATURAL or a join
  // in parentheses, whose columns SQLite would order or name otherwise. kOuter: also those outside
  // subqueries.
  enum class Stars : uint8_t { kNone, kMerged, kOuter };

  // `schema` may be null.
  Typer(Cursor& cursor, Schema* schema, Stars stars = Stars::kMerged)
      : cursor_(cursor),
        schema_(schema),
        stars_(schema != nullptr && schema->has_mysql_semantics() ? stars : Stars::kNone) {}

  void Resolve(const Expr& expr);
  void Resolve(const Limits& limits);
  // `recursive`: the common table that it defines, and can read.
  TypedColumns Resolve(const Select& select, const CommonTable* recursive = nullptr);
  TypedColumns Resolve(const std::vector<ResultColumn>& columns,
                       const std::vector<Source>& from = {});
  // These make names visible to what is resolved later.
  void Declare(const With& with);
  void Declare(const std::vector<Source>& sources);
  void Declare(std::string_view name, const TableInfo& table, const Source* source = nullptr);

  // Null if there is no schema, or no such table in it.
  const TableInfo* Find(const Source& source) const;

 private:
  static constexpr size_t kMaxColumns = 2000;  // of a result in SQLite

  struct Visible {
    std::string_view name;
    TypedColumns columns;
    const Source* source = nullptr;
    // It has the aliases of a query whose result columns are being resolved.
    bool is_only_for_subqueries = false;
  };

  TypedColumns Resolve(const SelectCore& core, const Limits* limits);
  void Resolve(const Window& window);
  void ResolveCompound(const Select& select, const CommonTable* recursive, TypedColumns* columns);
  // `source` was declared last, and the tables from `first` on stand to its left.
  void CheckCommonColumns(const Source& source, size_t first, size_t behind_comma);
  ValueType TypeOf(const Expr& expr);
  void Add(std::vector<Visible>* to, Visible visible);
  // Bounds the work and memory of a statement whose sources have very many columns.
  void Spend(size_t steps);

  // names.cc. The result is the name as it is declared, or empty.
  std::string_view ResolveColumn(const Expr& expr);
  void ResolveAliases(const Expr& condition, const SelectCore& core);
  // `columns`: the result of the query.
  void ResolveOrder(const Limits& limits, const TypedColumns& columns);
  // Whether an alias of the query at that place in tables_ means the same in the current subquery.
  bool CanMoveIntoSubquery(const Expr& value, size_t aliases) const;

  // stars.cc. Each result is empty if the columns are not known.
  TypedColumns ResolveStar(const ResultColumn& star, const std::vector<Source>& from);
  TypedColumns ColumnsOfJoin(const std::vector<Source>& sources);
  TypedColumns ColumnsOfOperand(const Source& source);

  Cursor& cursor_;
  Schema* const schema_;
  const Stars stars_;
  std::vector<Visible> tables_, common_tables_;  // the innermost last
  size_t own_tables_ = 0;                        // where those of the current query begin
  int depth_ = 0;  // of the current query, where parentheses do not count
  size_t steps_ = 0;
  sql::MemoryReservation memory_;
};

}  // namespace sextant::mysql

// Typer: finds the columns that names refer to, and MySQL's type of each expression.
//
// It notes both in the tree, in place of what an earlier Typer noted. What it cannot find has the
// type kUnknown, and is left to SQLite.
#pragma once

#include <cstddef>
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
// The type of a value in arithmetic.
ValueType NumericType(const Expr& expr);

struct TypedColumn {
  std::string_view name;
  ValueType type;
  const ColumnInfo* info = nullptr;
  const Source* source = nullptr;
};
using TypedColumns = std::vector<TypedColumn>;

class Typer {
 public:
  // `schema` may be null.
  Typer(Cursor& cursor, Schema* schema) : cursor_(cursor), schema_(schema) {}

  void Resolve(const Expr& expr);
  void Resolve(const Limits& limits);
  // `recursive`: the common table that it defines, and can read.
  TypedColumns Resolve(const Select& select, const CommonTable* recursive = nullptr);
  TypedColumns Resolve(const std::vector<ResultColumn>& columns);
  // These make names visible to what is resolved later.
  void Declare(const With& with);
  void Declare(const std::vector<Source>& sources);
  void Declare(std::string_view name, const TableInfo& table, const Source* source = nullptr);

  // Null if there is no schema, or no such table in it.
  const TableInfo* Find(const Source& source) const;

 private:
  struct Visible {
    std::string_view name;
    TypedColumns columns;
    const Source* source = nullptr;
  };

  TypedColumns Resolve(const SelectCore& core, const Limits* limits);
  void Resolve(const Window& window);
  void ResolveColumn(const Expr& expr);
  // `source` was declared last, and the tables from `first` on stand to its left.
  void CheckCommonColumns(const Source& source, size_t first);
  void ResolveAliases(const Expr& condition, const SelectCore& core);
  ValueType TypeOf(const Expr& expr);
  void Add(std::vector<Visible>* to, Visible visible);
  // Bounds the work and memory of a statement whose sources have very many columns.
  void Spend(size_t steps);

  Cursor& cursor_;
  Schema* const schema_;
  std::vector<Visible> tables_, common_tables_;  // the innermost last
  size_t own_tables_ = 0;                        // where those of the current query begin
  size_t steps_ = 0;
  sql::MemoryReservation memory_;
};

}  // namespace sextant::mysql

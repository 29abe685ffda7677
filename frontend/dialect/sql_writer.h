// SqlWriter: writes trees, whose types are resolved, as SQLite's SQL with MySQL's meaning.
//
// Errors go to the cursor that the tree came from.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "frontend/dialect/conversion.h"
#include "frontend/dialect/cursor.h"
#include "frontend/dialect/functions.h"
#include "frontend/dialect/literals.h"
#include "frontend/dialect/parameters.h"
#include "frontend/dialect/schema.h"
#include "frontend/dialect/tree.h"
#include "sql/session/memory_budget.h"

namespace sextant::mysql {

class SqlWriter {
 public:
  // SQLite's precedences.
  enum Binding {
    kLoosest,
    kOr,
    kAnd,
    kNot,
    kEquality,
    kOrder,
    kBits,
    kSum,
    kProduct,
    kPipes,
    kCollate,
    kSign,
    kAtom
  };

  // `schema` may be null. A definition is kept as text, so it cannot have parameters.
  SqlWriter(Cursor& cursor, Schema* schema, bool is_definition)
      : cursor_(cursor),
        schema_(schema),
        is_definition_(is_definition),
        has_semantics_(schema != nullptr && schema->has_mysql_semantics()),
        is_stock_(schema == nullptr || (is_definition && !has_semantics_)) {}

  // For the expressions of a table, without which other programs could not read it.
  void UseOnlyStockFunctions() { is_stock_ = true; }
  // Literals that are bindable become parameters, behind the `slots` of the source.
  void BindLiterals(size_t slots) { first_bound_slot_ = slots; }
  const std::vector<BoundLiteral>& bound() const { return bound_; }
  // The rows of an INSERT may become two parameters, behind the `slots` of the source.
  void AllowPackedRows(size_t slots) { packed_slot_ = slots; }
  bool may_pack_rows() const { return packed_slot_.has_value(); }
  // Returns the first of their slots. A long statement has numbered its own values only at its end.
  size_t TakePackedSlots() {
    const size_t numbered =
        cursor_.parameters() + cursor_.hidden().size() + (concat_limit_.has_value() ? 1 : 0);
    next_slot_ = std::max(packed_slot_.value_or(0), numbered) + 2;
    return next_slot_ - 2;
  }
  // While it is set, this writes a bindable literal in place of a parameter.
  void BindBy(std::function<void(bool is_integer)> write) { write_bound_ = std::move(write); }
  void Truncate(size_t size) { sql_.resize(size); }
  std::vector<Demand> TakeDemands() { return std::move(demands_); }

  template <typename... Parts>
  void Write(const Parts&... parts) {
    (Append(parts), ...);
  }
  void Name(std::string_view name);
  // " (a, b)", or nothing.
  void Names(const std::vector<std::string_view>& names);
  void TableName(const Source& source);
  // In parentheses if it binds more loosely than its place needs.
  void Print(const Expr& expr, Binding place = kLoosest);
  // The value as its place wants it. Nothing else converts a value.
  void As(const Expr& expr, const Conversion& wanted, Binding place = kLoosest);
  void Print(const Select& select);
  void Print(const With& with);
  void Print(const Limits& limits);
  void Print(const std::vector<Source>& sources);
  // `common`: the columns of the UNION that they are a part of, if their types are known.
  void Print(const std::vector<ResultColumn>& columns, std::span<const Expr> common = {});
  // " WHERE condition", or nothing.
  void Clause(std::string_view keyword, const std::optional<Expr>& condition);
  // A value that is written to this column, which may be null.
  void Stored(const Expr& value, const ColumnInfo* column);
  // What a NOT NULL column without a default gets without strict mode.
  void ImplicitDefault(const ColumnInfo& column);
  // Whether a NOT NULL column without a default gets that value if a row has none for it.
  bool HasImplicitDefault(const ColumnInfo& column) const;
  // Later references to the column mean this value, as within MySQL's SET.
  void StoredAndRemembered(const Expr& value, const Expr& target);
  void Remembered(const Source& table, const ColumnInfo& column);

  template <typename Items, typename PrintOne>
  void List(const Items& items, PrintOne print, std::string_view separator = ", ") {
    std::string_view before;
    for (const auto& item : items) {
      Write(std::exchange(before, separator));
      print(item);
    }
  }

  // From here on VALUES(a) and `alias`.a name the row that could not be inserted.
  void BeginUpsert(std::string_view alias) { upsert_alias_ = alias; }
  void ForgetAssignments() { remembered_.clear(); }
  void NeedSchema() { needs_schema_ = true; }

  // INSERT IGNORE and UPDATE IGNORE
  void IgnoreErrors() { ignores_errors_ = checks_nulls_ = true; }
  // With IGNORE or REPLACE, SQLite takes a NULL for a NOT NULL column without an error.
  void CheckNulls() { checks_nulls_ = true; }
  // A NULL for such a column becomes its implicit default.
  void ReplaceNulls() { replaces_nulls_ = true; }
  // The parameter with the answers to calls for named locks (lock_calls.h). Unset: there is none.
  void SetLockAnswers(std::optional<uint32_t> slot) { lock_answers_ = slot; }
  // The parameter with group_concat_max_len.
  void SetConcatLimit(uint32_t slot) { concat_limit_ = slot; }
  // A strict write fails for a result beyond that limit, and for a value that it cannot convert.
  void BeStrict() { is_strict_ = true; }

  bool has_semantics() const { return has_semantics_; }
  bool is_definition() const { return is_definition_; }
  // Whether a schema or mysql_semantics could change the SQL or the types of its results.
  bool needs_schema() const { return needs_schema_; }
  // Whether any query in the statement has FOR UPDATE or FOR SHARE, and whether any has FROM.
  bool locks() const { return locks_; }
  bool has_from() const { return has_from_; }
  // Whether a FROM names a table or a view that is not part of the catalog.
  bool reads_tables() const { return reads_tables_; }
  bool has_group_concat() const { return has_group_concat_; }
  const std::string& warning() const { return warning_; }
  size_t used_slots() const { return next_slot_; }
  size_t size() const { return sql_.size(); }
  std::string TakeSql() { return std::move(sql_); }
  // With the values that the cursor has numbered.
  Rendered TakeRendered();

 private:
  static constexpr size_t kMaxOperands = 120;  // SQLite's functions take 127 arguments

  void Append(std::string_view text);
  template <typename PrintInside>
  void Enclosed(bool is_needed, PrintInside print) {
    Write(is_needed ? "(" : "");
    print();
    Write(is_needed ? ")" : "");
  }
  void WarnOfSetting(std::string_view what);

  // print_expression.cc
  void Literal(const Expr& expr);
  void Slot(const Expr& expr);
  bool IsBound(const Expr& expr) const {
    return expr.is_bindable && (first_bound_slot_.has_value() || write_bound_ != nullptr);
  }
  void Bind(const Expr& literal, bool is_integer);
  void Column(const Expr& expr);
  void Unary(const Expr& expr, Binding place);
  void Binary(const Expr& expr, Binding place);
  void Case(const Expr& expr);
  void Collate(const Expr& expr, Binding place);
  void Cast(const Expr& expr);
  void Arithmetic(const Expr& expr, Binding place, bool is_rounded = true);
  void ExactArithmetic(const Expr& expr, bool is_rounded);
  // MySQL keeps more digits of a quotient that it goes on computing with.
  void Unrounded(const Expr& expr);
  void Divisor(const Expr& expr, Binding place = kLoosest);
  void Remainder(const Expr& expr);
  void DateSum(const Expr& date, std::string_view unit, const Expr& amount, bool subtracts);

  // print_stored.cc
  void Converted(const Expr& value, const ColumnInfo& column);

  // print_comparison.cc
  ConversionOptions Options() const;
  void Comparison(const Expr& expr);
  void Compare(const Expr& left, std::string_view by, const Expr& right);
  void Between(const Expr& expr);
  void In(const Expr& expr);
  void InQuery(const Expr& expr);
  void NullIf(const Expr& call);
  // Whether a function of SQLite, which knows no affinities, compares them as MySQL does.
  bool AreComparedAsGiven(const Expr& a, const Expr& b) const;
  void Like(const Expr& expr);
  void UnicodeLike(const Expr& expr, sql::Collation collation);
  void Escape(const Expr& like);
  void Regexp(const Expr& text, const Expr& pattern, bool ignores_case);
  // One side of a comparison, converted as the other side demands.
  void Compared(const Expr& expr, const Expr& other, Side side);
  void CompareGiven(const Expr& left, std::string_view by, const Expr& right);
  // One for each field of a row.
  std::vector<Conversion> ConversionsOf(const Expr& expr, const Expr& other, Side side) const;
  // Sorts what `value` is compared with by the conversion that it needs for each.
  using Group = std::vector<const Expr*>;
  std::vector<Group> GroupsOf(const Expr& value, const Group& others) const;
  // The collation that they are compared by; kBinary without mysql_semantics.
  sql::Collation CommonCollation(std::span<const Expr> operands) const;
  bool IgnoresCase(std::span<const Expr> operands) const {
    return CommonCollation(operands) != sql::Collation::kBinary;
  }

  // print_call.cc
  void Call(const Expr& call, Binding place);
  void LockCall(const Expr& call);
  bool CallByOwnRule(const Expr& call, Binding place);
  void PlainCall(std::string_view name, const Expr& call);
  void Template(std::string_view sql, const Expr& call);
  void Argument(char form, const Expr& call, const Expr& argument, Binding place);
  void Concat(std::span<const Expr> parts);
  void ExactAggregate(const Expr& call);
  void Extreme(const Expr& call);
  void CountDistinct(const Expr& call);
  void GroupConcat(const Expr& call);
  void WholeGroupConcat(const Expr& call);
  void ContainsPath(const Expr& call);
  void CallSuffix(const Expr& call);

  // print_select.cc
  void Subquery(const Expr& expr);
  void Cores(const Select& select);
  void Core(const SelectCore& core, std::span<const Expr> common);
  void SeparateExtremes(const SelectCore& core);
  void ConvertedCore(const SelectCore& core, std::span<const Expr> common);
  void PrintSource(const Source& source);
  void PrintWindow(const Window& window);
  void OrderBy(const std::vector<Ordering>& order, bool is_of_compound = false);
  void LimitClause(const Limits& limits);

  Cursor& cursor_;
  Schema* const schema_;
  const bool is_definition_;
  const bool has_semantics_;
  bool is_stock_;  // SQLite's own functions serve where they come close
  std::string sql_;
  sql::MemoryReservation memory_;  // of sql_
  size_t next_slot_ = 0;
  std::optional<size_t> first_bound_slot_;
  std::vector<BoundLiteral> bound_;  // in the order of their slots
  std::optional<size_t> packed_slot_;
  std::function<void(bool is_integer)> write_bound_;
  bool numbers_slots_ = false;  // the text under way may be written again
  bool needs_schema_ = false;
  bool locks_ = false, has_from_ = false, reads_tables_ = false;
  std::vector<std::string_view> common_tables_;  // the names of WITH that are in scope
  bool is_strict_ = false;
  bool is_in_where_ = false, is_in_alias_ = false;
  std::vector<Demand> demands_;
  bool ignores_errors_ = false, checks_nulls_ = false, replaces_nulls_ = false;
  bool has_group_concat_ = false;
  std::optional<uint32_t> lock_answers_, concat_limit_;
  std::string warning_;
  std::optional<std::string_view> upsert_alias_;
  const std::vector<Source>* source_of_extremes_ = nullptr;  // within SeparateExtremes
  int queries_ = 0;                                          // that are being written
  struct Assigned {
    size_t begin, size;  // in sql_
    int queries;
  };
  std::map<std::pair<const Source*, const ColumnInfo*>, Assigned> remembered_;
};

}  // namespace sextant::mysql

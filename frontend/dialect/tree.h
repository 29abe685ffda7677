// The syntax tree of expressions, queries and writes, in MySQL's syntax and in SQLite's.
//
// Names and literals are views into the source or into the Cursor that read them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "sql/collation/collation.h"

namespace sextant::mysql {

// Of a tree of expressions, as in SQLite. It bounds every recursion over a tree.
inline constexpr int kMaxHeight = 1000;

// MySQL's type of an expression, as far as it is known (types.h).
struct ValueType {
  enum Kind : uint8_t {
    kUnknown,
    kNull,
    kBoolean,
    kInteger,
    kDecimal,
    kDouble,
    kText,
    kBytes,
    kJson,
    kDate,
    kDateTime,
    kTime
  };
  // From weak to strong: a literal yields to a column, and a column to COLLATE or BINARY.
  enum Collation : uint8_t { kOfLiteral, kIgnoresCase, kMindsCase, kExplicitlyBinary };
  Kind kind = kUnknown;
  uint8_t scale = 0;  // digits after the point, also of seconds
  Collation collation = kOfLiteral;
  bool is_unsigned = false;
  // Of kIgnoresCase: which collation it is, and whether COLLATE has named it.
  sql::Collation folding = sql::Collation::kBinary;
  bool is_folding_named = false;
  bool is_of_view = false;  // SQLite may not know that collation
  // It depends on a parameter, so only its value tells the digits of a number. A parameter itself
  // has the kind kUnknown, and takes that of its surroundings unless it is a variable.
  bool is_open = false, is_variable = false;
  bool is_bits = false;  // of a BIT column, for which drivers bind bytes

  bool operator==(const ValueType&) const = default;
  bool is_parameter() const { return kind == kUnknown && is_open; }
  bool is_exact() const { return kind >= kBoolean && kind <= kDecimal; }
  // Beside a parameter, an integer is left to SQLite's arithmetic.
  bool is_computed_exactly() const { return is_exact() && (!is_open || kind == kDecimal); }
  bool is_number() const { return kind >= kBoolean && kind <= kDouble; }
  bool is_string() const { return kind == kText || kind == kBytes; }
  bool is_date() const { return kind == kDate || kind == kDateTime; }
};

struct ColumnInfo;
struct Select;
struct Source;
struct CallClauses;

struct Expr {
  enum Kind : uint8_t {
    kNull,
    kNumber,     // text: as typed
    kBoolean,    // text: TRUE or FALSE
    kText,       // text: the value
    kBlob,       // text: the bytes
    kHex,        // text: the bytes, which are a number where one is needed
    kParameter,  // text: "?", or the variable or function whose value the session binds
    kColumn,     // [table.]text
    kStar,       // [table.]*
    kDefault,    // the column's default, as a written value
    kUnary,      // text: -, +, ~, NOT or BINARY
    kBinary,     // text: the operator in upper case, also IS, LIKE (args: escape third) and REGEXP
    kBetween,    // args: value, low, high
    kIn,         // args: value, list...; or value, with select
    kCase,       // args: [operand,] when, then, ..., else; text: "CASE" if it has an operand
    kCast,       // args: value; text: the type in upper case, such as DECIMAL(10,2)
    kCollate,    // args: value; text: the collation
    kCall,       // text: the function in upper case
    kInterval,   // args: amount; text: the unit in upper case
    kRow,        // (a, b)
    kSubquery,   // text: empty, or EXISTS
    kVerbatim,   // text: keywords of SQLite, such as the IGNORE of RAISE(IGNORE)
  };
  static constexpr uint32_t kNoSlot = ~uint32_t{0};

  Kind kind = kNull;
  bool is_negated = false;  // NOT IN, NOT LIKE, NOT BETWEEN, IS NOT
  uint16_t height = 1;
  // Its position among the bound values, if it is bound. A call for a named lock has its number.
  uint32_t slot = kNoSlot;
  std::string_view text;
  std::string_view table;
  std::vector<Expr> args;
  std::shared_ptr<const Select> select;
  std::shared_ptr<const CallClauses> clauses;
  uint16_t literal = 0;  // its number among Cursor::literals(), from 1; 0: it is none of them

  mutable bool is_bindable = false;  // see literals.h
  // Set by the Typer. `column` and `source`: what a kColumn names, if it is a column of a table.
  mutable ValueType type;
  mutable const ColumnInfo* column = nullptr;
  mutable const Source* source = nullptr;
  mutable const Expr* aliased = nullptr;  // the result column that it means instead
};

struct Ordering {
  Expr value;
  std::string_view direction;  // empty, ASC or DESC
  std::string_view nulls;      // empty, NULLS FIRST or NULLS LAST
  mutable std::optional<Expr>
      column;  // set by the Typer: the result column that `value` stands for
};

struct Window {
  std::string_view name;  // in a WINDOW clause
  std::string_view base;
  std::vector<Expr> partition;
  std::vector<Ordering> order;
  std::vector<Expr> frame;  // keywords as kVerbatim, and offsets
};

// What a call of an aggregate or window function has beside its arguments.
struct CallClauses {
  bool is_distinct = false;
  std::vector<Ordering> order;
  std::optional<Expr> separator, filter;
  std::optional<Window> over;
};

struct ResultColumn {
  Expr value;
  std::optional<std::string_view> alias;
  std::string_view source;                // MySQL names a column without an alias by it
  mutable std::vector<Expr> spelled_out;  // set by the Typer if they are written in place of a star
  mutable bool needs_name = false;        // set by the Typer if SQLite would give it another
};

// A table in FROM, and how it is joined to those before it.
struct Source {
  std::string_view join;  // empty for the first; ",", JOIN, LEFT JOIN and so on
  bool is_natural = false;
  std::string_view database, name, alias;
  std::optional<std::vector<Expr>> arguments;  // of a table-valued function
  std::shared_ptr<const Select> select;        // a derived table
  std::vector<std::string_view> columns;       // its column names
  std::vector<Source> nested;                  // (a JOIN b)
  std::optional<std::string_view> indexed_by;  // empty: NOT INDEXED
  std::optional<Expr> on;
  std::vector<std::string_view> using_columns;
  std::vector<Expr> session_values;  // for the "?" in the SQL of a table of information_schema

  std::string_view visible_name() const { return alias.empty() ? name : alias; }
};

struct CommonTable {
  std::string_view name;
  std::vector<std::string_view> columns;
  std::string_view materialized;  // empty, MATERIALIZED or NOT MATERIALIZED
  std::shared_ptr<const Select> select;
};
struct With {
  bool is_recursive = false;
  std::vector<CommonTable> tables;
};

// One operand of UNION, INTERSECT or EXCEPT: a SELECT, VALUES, or a query in parentheses.
struct SelectCore {
  std::string_view compound;  // the operator before it
  bool is_distinct = false;
  std::vector<ResultColumn> columns;
  std::vector<Source> from;
  std::optional<Expr> where, having;
  std::vector<Expr> group;
  std::vector<Window> windows;
  std::vector<std::vector<Expr>> rows;
  std::shared_ptr<const Select> nested;

  // Set by the Typer in a UNION, if they are known: a column with the type of each of its own.
  mutable std::vector<Expr> result;
};

struct Limits {
  std::vector<Ordering> order;
  std::optional<Expr> limit, offset;
};

struct Select {
  With with;
  std::vector<SelectCore> cores;
  Limits limits;
  std::string locking;                 // FOR UPDATE and FOR SHARE, as a compute node takes them
  bool counts_rows = false;            // SQL_CALC_FOUND_ROWS
  std::vector<std::string_view> into;  // INTO @a, @b

  // Set by the Typer behind IN: a column, or a row of them, with the types of its result.
  mutable Expr result;
  // Set by the Typer if each core has a result: the common types, and the names of the first.
  mutable std::vector<Expr> common;
};

struct Assignment {
  Expr target;  // kColumn, or a kRow of them
  Expr value;
};

// ON CONFLICT, or ON DUPLICATE KEY UPDATE, which has only assignments.
struct Upsert {
  std::vector<Ordering> key;
  std::optional<Expr> key_condition;
  std::vector<Assignment> assignments;  // none: DO NOTHING
  std::optional<Expr> where;
  bool is_on_duplicate_key = false;
};

// Also REPLACE. With neither rows nor a query, it says DEFAULT VALUES.
struct Insert {
  With with;
  bool replaces = false;
  std::string_view modifier;  // empty, IGNORE, or SQLite's OR REPLACE and the like
  Source table;
  std::vector<std::string_view> columns;
  std::vector<std::vector<Expr>> rows;
  // The statement is long, and the cursor stands before its next row (ParseRows).
  bool has_more_rows = false;
  std::optional<Select> select;
  std::optional<std::string_view> row_alias;
  std::vector<Upsert> upserts;
  std::vector<ResultColumn> returning;
};

// The rows that an UPDATE or DELETE changes, and what it returns of them.
struct Filter {
  std::optional<Expr> where;
  Limits limits;
  std::vector<ResultColumn> returning;
};

struct Update {
  With with;
  std::string_view modifier;
  std::vector<Source> sources, from;  // before SET, and in SQLite's FROM
  std::vector<Assignment> assignments;
  Filter filter;

  bool is_join() const { return sources.size() > 1 || !sources[0].nested.empty(); }
};

struct Delete {
  With with;
  bool ignores_errors = false;
  std::vector<std::string_view> targets;  // of a join: the tables that it deletes from
  std::vector<Source> sources;
  Filter filter;
};

using Tree = std::variant<Select, Insert, Update, Delete>;

}  // namespace sextant::mysql

// See replica_change.h.
#include "frontend/replication/replica_change.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/replication/replica_table.h"
#include "frontend/replication/replica_value.h"
#include "sql/schema/fit.h"
#include "sql/schema/sql_reader.h"

namespace sextant::replication {
namespace {

using changes::Alteration;
using schema::Family;
using schema::Quoted;

// nullopt: the rows must bring the value. The default of a TEXT or BLOB is an expression, which the
// replica stores in the table's definition, and in the character set of its database.
std::optional<std::string> DefaultSql(const sql::Value& value, const ReplicaColumn& column) {
  constexpr size_t kMaxExpressionBytes = 1000;
  if (std::holds_alternative<std::monostate>(value)) return "";
  if (std::string bytes; !AppendValue(value, column, &bytes)) return std::nullopt;
  const std::string text = mysql::ValueText(value, column.field);
  const bool is_binary = column.type.is_binary() || column.type.family == Family::kBit;
  const std::string literal =
      is_binary ? Text("x'", absl::BytesToHexString(text), "'") : schema::MysqlLiteral(text);
  if (!schema::IsLarge(column.type)) return " DEFAULT " + literal;
  const bool is_ascii = schema::CountCharacters(literal) == literal.size();
  if (!is_ascii || text.size() > kMaxExpressionBytes) return std::nullopt;
  return Text(" DEFAULT (", literal, ")");
}

// Whether the replica's own conversion keeps every value that both types hold.
bool ConvertsExactly(const schema::ColumnType& from, const schema::ColumnType& to) {
  return from.family == to.family || (from.is_text() && to.is_text() && to.values.empty()) ||
         (from.is_binary() && to.is_binary());
}

// Whether the conversion keeps all values, and so cannot make two keys equal.
bool Widens(const schema::ColumnType& from, const schema::ColumnType& to) {
  if (from.family == Family::kInteger && to.family == Family::kInteger) {
    return from.is_unsigned == to.is_unsigned ? to.bytes >= from.bytes
                                              : from.is_unsigned && to.bytes > from.bytes;
  }
  return from.name == to.name && from.name.starts_with("var") && to.length >= from.length;
}

// The columns that need a FIRST or AFTER: all but a longest run whose origins ascend, and but the
// new ones at the end.
std::vector<bool> MovedColumns(const std::vector<std::optional<size_t>>& origins) {
  std::vector<size_t> run(origins.size());  // the longest that ends with each column
  for (size_t i = 0; i < origins.size(); ++i) {
    if (!origins[i].has_value()) continue;
    for (size_t j = 0; j < i; ++j) run[i] = std::max(run[i], origins[j] < origins[i] ? run[j] : 0);
    ++run[i];
  }
  std::vector<bool> is_moved(origins.size());
  size_t left = std::ranges::max(run), next = SIZE_MAX;
  bool is_at_end = true;
  for (size_t i = origins.size(); i-- > 0;) {
    is_at_end &= !origins[i].has_value();
    const bool stays = origins[i].has_value() && run[i] == left && *origins[i] < next;
    is_moved[i] = !stays && !is_at_end;
    if (!stays) continue;
    --left;
    next = *origins[i];
  }
  return is_moved;
}

// The clauses of one ALTER TABLE.
class AlterPlan {
 public:
  AlterPlan(const changes::SchemaChange& change, ReplicaTable before, ReplicaTable after)
      : change_(change), before_(std::move(before)), after_(std::move(after)) {
    for (size_t i = 0; i < before_.columns.size(); ++i) {
      if (std::ranges::count(change.origins, std::optional(i)) > 0) continue;
      clauses_.push_back("DROP COLUMN " + Quoted(before_.columns[i].name));
    }
    const std::vector<bool> is_moved = MovedColumns(change.origins);
    for (size_t i = 0; i < after_.columns.size(); ++i) {
      const std::string place = !is_moved[i] ? ""
                                : i == 0     ? " FIRST"
                                             : " AFTER " + Quoted(after_.columns[i - 1].name);
      if (is_moved[i]) Need(Alteration::kInPlace);
      change.origins[i].has_value() ? Keep(i, place) : Add(i, place);
    }
    ChangeKeyAndEngine();
  }

  Alteration alteration() const { return alteration_; }
  std::vector<std::string> Statements() const {
    std::vector<std::string> statements;
    const std::string table = Quoted(after_.name);
    if (alteration_ == Alteration::kEmptied) statements.push_back("TRUNCATE TABLE " + table);
    if (clauses_.empty()) return statements;
    statements.push_back(Text("ALTER TABLE ", table, " ", absl::StrJoin(clauses_, ", ")));
    return statements;
  }

 private:
  void Need(Alteration least) { alteration_ = std::max(alteration_, least); }

  void Add(size_t index, const std::string& place) {
    const ReplicaColumn& column = after_.columns[index];
    const auto fill = DefaultSql(change_.after->columns[index].fill, column);
    if (!fill.has_value()) Need(Alteration::kAllRows);
    clauses_.push_back(Text("ADD COLUMN ", Quoted(column.name), " ", column.Definition(),
                            fill.value_or(""), place));
  }

  void Keep(size_t index, const std::string& place) {
    const ReplicaColumn &old = before_.columns[*change_.origins[index]],
                        &column = after_.columns[index];
    const std::string from = Quoted(old.name), to = Quoted(column.name);
    if (old.Definition() == column.Definition() && place.empty()) {
      if (from != to) clauses_.push_back(Text("RENAME COLUMN ", from, " TO ", to));
      return;
    }
    clauses_.push_back(Text(from == to ? "MODIFY COLUMN " : Text("CHANGE COLUMN ", from, " "), to,
                            " ", column.Definition(), place));
    Need(ConvertsExactly(old.type, column.type) ? Alteration::kInPlace : Alteration::kAllRows);
    if (old.type.Text() == column.type.Text()) return;
    if (column.is_key && !Widens(old.type, column.type)) Need(Alteration::kEmptied);
  }

  // Without a primary key, a replica finds a row only if it has exactly the image that we have.
  void ChangeKeyAndEngine() {
    const bool has_index = !before_.has_primary_key || !after_.has_primary_key;
    const bool changes_engine = before_.fits_innodb != after_.fits_innodb;
    if (!changes::KeepsKey(change_) ||
        (has_index && (changes_engine || alteration_ != Alteration::kSimple))) {
      clauses_.emplace_back(before_.has_primary_key ? "DROP PRIMARY KEY" : "DROP KEY `key`");
      clauses_.push_back("ADD " + KeySql(after_));
      Need(Alteration::kEmptied);
    }
    if (!changes_engine) return;
    clauses_.push_back(Text("ENGINE=", after_.engine()));
    Need(Alteration::kInPlace);
  }

  const changes::SchemaChange& change_;
  const ReplicaTable before_, after_;
  std::vector<std::string> clauses_;
  Alteration alteration_ = Alteration::kSimple;
};

}  // namespace

Alteration AlterationOf(const changes::SchemaChange& alter) {
  const absl::StatusOr<ReplicaTable> before = ReplicaTableOf(*alter.before);
  const absl::StatusOr<ReplicaTable> after = ReplicaTableOf(*alter.after);
  if (!before.ok() || !after.ok()) return Alteration::kNewTable;
  return AlterPlan(alter, *before, *after).alteration();
}

absl::StatusOr<std::vector<std::string>> ChangeSql(const changes::SchemaChange& change) {
  using Kind = changes::SchemaChange::Kind;
  using Statements = std::vector<std::string>;
  // A first copy may have left the table out.
  if (change.kind == Kind::kDrop) {
    if (!schema::CheckMysqlName(change.before->name).ok()) return Statements();
    return Statements{"DROP TABLE IF EXISTS " + Quoted(change.before->name)};
  }
  ASSIGN_OR_RETURN(ReplicaTable after, ReplicaTableOf(*change.after));
  if (change.kind == Kind::kCreate) return Statements{CreateSql(after)};
  ASSIGN_OR_RETURN(ReplicaTable before, ReplicaTableOf(*change.before));
  if (change.kind == Kind::kRename) {
    return Statements{Text("RENAME TABLE ", Quoted(before.name), " TO ", Quoted(after.name))};
  }
  return AlterPlan(change, std::move(before), std::move(after)).Statements();
}

}  // namespace sextant::replication

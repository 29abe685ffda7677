// See session_effects.h.
#include "frontend/dialect/session_effects.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/base/text.h"
#include "frontend/dialect/lock_calls.h"
#include "frontend/dialect/parser.h"
#include "frontend/dialect/variables.h"

namespace sextant::mysql {
namespace {

constexpr size_t kMaxChanges = 2000;  // as many as a query has columns

void AddChange(Cursor& in, VariableChange change, SessionEffects* effects) {
  if (effects->changes.size() == kMaxChanges) {
    in.Refuse(Text("setting more than ", kMaxChanges, " variables"), "use several statements");
  }
  if (in.ok()) effects->changes.push_back(std::move(change));
}

// The statement's variables are bound before it runs, so it would not see its own assignment.
void TakeAssignment(Cursor& in, size_t index, const SelectCore& core, ResultColumn* column,
                    SessionEffects* effects) {
  const std::string_view name = column->value.args[0].text;
  const auto is_read = [name](const Hidden& hidden) {
    return hidden.fact == Fact::kVariable &&
           EqualsIgnoringCase(std::get<std::string>(hidden.value), name);
  };
  const bool is_alone = core.from.empty() && core.columns.size() == 1;
  if (name.starts_with("@@") || (!is_alone && std::ranges::any_of(in.hidden(), is_read))) {
    in.Refuse(Text("reading ", name, " in the query that assigns it"),
              "use SET, or a window function such as ROW_NUMBER()");
  }
  Expr value = std::move(column->value.args[1]);
  column->value = std::move(value);
  AddChange(in, {.name = std::string(name), .column = index}, effects);
}

// Only if all calls of the statement are such columns, so that they run in their order.
bool AreLockCallsColumns(const Cursor& in, const SelectCore& core) {
  const auto is_call = [](const ResultColumn& column) {
    return LockFunctionOf(column.value).has_value();
  };
  const auto is_star = [](const ResultColumn& column) { return column.value.kind == Expr::kStar; };
  return core.from.empty() && std::ranges::none_of(core.columns, is_star) &&
         std::cmp_equal(std::ranges::count_if(core.columns, is_call), in.lock_calls());
}

void TakeColumns(Cursor& in, SelectCore* core, SessionEffects* effects) {
  const bool takes_locks = AreLockCallsColumns(in, *core);
  std::vector<ResultColumn> columns;
  bool has_star = false;
  for (size_t i = 0; i < core->columns.size() && in.ok(); ++i) {
    ResultColumn& column = core->columns[i];
    has_star |= column.value.kind == Expr::kStar;
    if (column.value.kind == Expr::kBinary && column.value.text == ":=" && !has_star) {
      column.alias = column.alias.value_or(column.source);
      TakeAssignment(in, i, *core, &column, effects);
    }
    const std::optional<sql::LockCall::Function> function = LockFunctionOf(column.value);
    if (!takes_locks || !function.has_value()) {
      columns.push_back(std::move(column));
      continue;
    }
    effects->locks.push_back({.column = i, .function = *function});
    if (column.value.args.empty()) column.value.args.emplace_back();
    for (Expr& argument : column.value.args) {
      columns.push_back(
          {.value = std::move(argument), .alias = column.alias.value_or(column.source)});
    }
  }
  core->columns = std::move(columns);
}

bool HasEffect(const ResultColumn& column) {
  const std::string_view text = column.value.text;
  return (column.value.kind == Expr::kBinary && text == ":=") ||
         (column.value.kind == Expr::kCall && IsLockFunction(text));
}

void TakeRangeEnd(Cursor& in, std::optional<Expr>* expr, int64_t* number) {
  if (!expr->has_value()) return;
  uint64_t value = 0;
  if ((*expr)->kind != Expr::kNumber || !absl::SimpleAtoi(std::string((*expr)->text), &value)) {
    in.Refuse("SQL_CALC_FOUND_ROWS with a parameter in LIMIT", "count the rows by a second SELECT");
  }
  *number = static_cast<int64_t>(std::min<uint64_t>(value, INT64_MAX));
  expr->reset();
}

// ISOLATION LEVEL x, READ ONLY and READ WRITE
void ParseCharacteristics(Cursor& in, std::string_view scope, SessionEffects* effects) {
  do {
    std::string name = Text("@@", scope, "transaction_");
    if (in.Accept("ISOLATION LEVEL")) {
      std::string level(
          in.AcceptAny({"READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"}));
      if (level.empty()) in.FailExpected("an isolation level");
      std::ranges::replace(level, ' ', '-');
      AddChange(in, {.name = name + "isolation", .constant = level}, effects);
    } else {
      const bool is_read_only = in.Accept("READ ONLY");
      if (!is_read_only) in.Expect("READ WRITE");
      AddChange(in, {.name = name + "read_only", .constant = int64_t{is_read_only ? 1 : 0}},
                effects);
    }
  } while (in.Accept(","));
}

// Constants need no SQL session. A system variable also takes a word, such as ON.
void ParseValue(Cursor& in, VariableChange* change, std::vector<ResultColumn>* values) {
  const bool is_system = change->name.starts_with("@@");
  const bool is_one_token = in.Peek(1).kind == Token::kEnd || in.Is(",", 1);
  const Token::Kind kind = in.Peek().kind;
  if (is_system && is_one_token && in.Accept("DEFAULT")) return;
  if (is_one_token &&
      (kind == Token::kText || (is_system && (in.Peek().IsName() || kind == Token::kNumber)))) {
    change->constant = std::string(in.Take().text);
    return;
  }
  change->column = values->size();
  values->push_back({.value = ParseExpression(in), .alias = "value"});
}

}  // namespace

size_t SessionEffects::bytes() const {
  size_t bytes = locks.size() * sizeof(LockColumn);
  for (const VariableChange& change : changes) {
    const auto* const text =
        change.constant ? std::get_if<std::string>(&*change.constant) : nullptr;
    bytes += sizeof(change) + change.name.size() + (text != nullptr ? text->size() : 0);
  }
  return bytes;
}

SessionEffects TakeSessionEffects(Cursor& cursor, Select* select) {
  SessionEffects effects;
  if (select->cores.size() == 1 && std::ranges::any_of(select->cores[0].columns, HasEffect)) {
    TakeColumns(cursor, select->cores.data(), &effects);
  }
  if (!select->into.empty() && !effects.changes.empty()) return effects;  // the printer refuses it
  for (const std::string_view name : std::exchange(select->into, {})) {
    if (name.starts_with("@@")) cursor.Refuse("INTO a system variable", "use SET");
    AddChange(cursor, {.name = std::string(name), .column = effects.changes.size()}, &effects);
    effects.consumes_row = true;
  }
  if (std::exchange(select->counts_rows, false)) {
    RowRange& range = effects.range.emplace();
    TakeRangeEnd(cursor, &select->limits.offset, &range.offset);
    TakeRangeEnd(cursor, &select->limits.limit, &range.count);
  }
  return effects;
}

SessionEffects ParseSet(Cursor& cursor, std::vector<ResultColumn>* values) {
  SessionEffects effects{.consumes_row = true};
  cursor.Expect("SET");
  if (cursor.IsAny({"PASSWORD", "ROLE", "DEFAULT ROLE"})) {
    cursor.Fail(absl::UnimplementedError("users are managed by `sextant user`"));
  }
  if (cursor.Is("STATEMENT")) cursor.Refuse("SET STATEMENT", "set the variable for the session");
  do {
    const std::string_view word =
        cursor.AcceptAny({"GLOBAL", "PERSIST", "SESSION", "LOCAL", "OPTION"});
    const std::string_view scope = word == "GLOBAL" || word == "PERSIST" ? "global." : "";
    if (cursor.Accept("TRANSACTION")) {
      ParseCharacteristics(cursor, word.empty() ? kNextScope : scope, &effects);
    } else if (!cursor.AcceptAny({"NAMES", "CHARACTER SET", "CHARSET"}).empty()) {
      VariableChange change{.name = "@@character_set_connection"};
      cursor.Accept("=");
      if (!cursor.Accept("DEFAULT")) change.constant = std::string(cursor.ExpectName());
      AddChange(cursor, std::move(change), &effects);
      if (cursor.Accept("COLLATE") && !cursor.Accept("DEFAULT")) {
        AddChange(cursor,
                  {.name = "@@collation_connection", .constant = std::string(cursor.ExpectName())},
                  &effects);
      }
    } else {
      VariableChange change{.name = cursor.Peek().kind == Token::kVariable
                                        ? std::string(cursor.Take().text)
                                        : Text("@@", scope, cursor.ExpectName())};
      if (!cursor.Accept(":=")) cursor.Expect("=");
      ParseValue(cursor, &change, values);
      AddChange(cursor, std::move(change), &effects);
    }
  } while (cursor.Accept(","));
  cursor.ExpectEnd();
  return effects;
}

}  // namespace sextant::mysql

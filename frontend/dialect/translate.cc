// See translate.h.
#include "frontend/dialect/translate.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/dialect/catalog.h"
#include "frontend/dialect/definitions.h"
#include "frontend/dialect/parser.h"
#include "frontend/dialect/printer.h"
#include "sql/text/lexer.h"
#include "sql/text/statement_text.h"

namespace sextant::mysql {
namespace {

// Statements that only MySQL has, and what to do instead.
constexpr std::pair<std::string_view, std::string_view> kRefusedStatements[] = {
    {"CALL", "keep the logic in your program, or in triggers"},
    {"EXECUTE", "use your driver's prepared statements"},
    {"FLUSH", "there is nothing to flush"},
    {"GRANT", "users are managed by `sextant user`"},
    {"HANDLER", "use SELECT"},
    {"LOAD DATA", "use `sextant sql` with .import"},
    {"PREPARE", "use your driver's prepared statements"},
    {"REVOKE", "users are managed by `sextant user`"},
    {"XA", "transactions cannot span several databases"},
};

Plan SqlPlan(std::string sql, Plan::Effect effect) {
  Plan plan{.effect = effect};
  plan.sql.sql = std::move(sql);
  return plan;
}

bool IsAtDefinition(Cursor& cursor) {
  return cursor.IsAny({"CREATE", "ALTER", "DROP", "RENAME", "TRUNCATE", "ANALYZE", "OPTIMIZE",
                       "REINDEX", "VACUUM"});
}

bool IsVerbAt(Cursor& cursor, size_t ahead) {
  return IsReserved(cursor.Peek(ahead)) || cursor.Is("WITH", ahead) || cursor.Is("DELETE", ahead) ||
         cursor.Is("REPLACE", ahead);
}

// Returns what stands for it in the translation; empty: there is none. MySQL's EXPLAIN shows the
// plan, and `EXPLAIN shards` alone describes a table.
std::string_view TakeExplain(Cursor& cursor) {
  constexpr std::string_view kPlan = "EXPLAIN QUERY PLAN ";
  if (cursor.Accept("EXPLAIN QUERY PLAN")) return kPlan;
  if (cursor.Is("EXPLAIN SHARDS") && IsVerbAt(cursor, 2)) {
    cursor.Accept("EXPLAIN SHARDS");
    return "EXPLAIN SHARDS ";
  }
  if (!cursor.IsAny({"EXPLAIN", "DESCRIBE", "DESC"})) return {};
  if (cursor.Is("ANALYZE", 1) || cursor.Is("FORMAT =", 1)) {
    cursor.Refuse("this form of EXPLAIN", "use plain EXPLAIN");
  }
  if (cursor.Peek(1).IsName() && !IsVerbAt(cursor, 1)) return {};
  cursor.Take();
  return kPlan;
}

// Also DO, SET, and what follows EXPLAIN. A SET of constants has no tree.
std::optional<Tree> ParseStatement(Cursor& cursor, bool is_explained, SessionEffects* effects) {
  if (!is_explained && cursor.Is("SET")) {
    Select values{.cores = {SelectCore()}};
    *effects = ParseSet(cursor, &values.cores[0].columns);
    if (values.cores[0].columns.empty()) return std::nullopt;
    const SessionEffects inner = TakeSessionEffects(cursor, &values);
    if (!inner.locks.empty() || !inner.changes.empty())
      cursor.Refuse("a lock function or := in a value of SET", "use SELECT ... INTO");
    return values;
  }
  Tree tree = cursor.Accept("DO") ? Select{.cores = {{.columns = ParseResultColumns(cursor)}}}
                                  : ParseDataStatement(cursor);
  if (Select* const select = std::get_if<Select>(&tree)) {
    cursor.ExpectEnd();
    if (cursor.ok()) *effects = TakeSessionEffects(cursor, select);
  }
  if (is_explained) *effects = {};
  return tree;
}

DataStatement PrintStatement(Cursor& cursor, std::string_view explain,
                             const std::optional<Tree>& tree, Schema* schema, SqlWriter* out) {
  out->Write(explain);
  if (!tree.has_value()) return {.verb = Verb::kSelect};
  DataStatement statement = PrintDataStatement(cursor, *tree, schema, out);
  if (!explain.empty()) statement = {.verb = Verb::kSelect};
  return statement;
}

Plan DataPlan(Cursor& cursor, std::string_view explain) {
  const bool is_silent = cursor.Is("DO");
  const Plan::Kind kind = cursor.Is("SET") ? Plan::kSet : Plan::kSql;
  SessionEffects effects;
  const std::optional<Tree> tree = ParseStatement(cursor, !explain.empty(), &effects);
  SqlWriter out(cursor, nullptr, /*is_definition=*/false);
  const DataStatement statement = PrintStatement(cursor, explain, tree, nullptr, &out);
  const bool locks = statement.verb == Verb::kSelect && explain.empty() && out.locks();
  const bool reads = statement.verb == Verb::kSelect && !locks;
  Plan plan{.kind = kind,
            .effect = reads ? Plan::kReads : Plan::kWrites,
            .sql = out.TakeRendered(),
            .effects = std::move(effects),
            .is_silent = is_silent,
            .verb = statement.verb,
            .locks = locks,
            .reads_tables = out.reads_tables(),
            .has_where = statement.has_where,
            .has_limit = statement.has_limit,
            .is_plain_insert = statement.is_plain_insert};
  if (out.needs_schema() || (!plan.sql.sql.empty() && !IsOwnSource(plan.sql.sql)))
    plan.source = cursor.SourceWithoutBlobs();
  return plan;
}

absl::StatusOr<Plan> Dispatch(Cursor& cursor) {
  if (IsAtDataStatement(cursor) || cursor.IsAny({"DO", "SET"}))
    return DataPlan(cursor, /*explain=*/{});
  if (const std::string_view explain = TakeExplain(cursor); !explain.empty())
    return DataPlan(cursor, explain);
  if (IsAtDefinition(cursor)) return TranslateDefinition(cursor, nullptr);
  if (cursor.Accept("ROLLBACK WORK TO"))
    return SqlPlan("ROLLBACK TO " + CopyRest(cursor), Plan::kControls);
  if (cursor.IsAny({"PRAGMA", "RELEASE", "ROLLBACK TO", "ROLLBACK TRANSACTION TO"}))
    return SqlPlan(CopyRest(cursor), Plan::kControls);
  if (cursor.Is("SAVEPOINT")) {
    Plan plan = SqlPlan(CopyRest(cursor), Plan::kReads);
    plan.is_savepoint = true;
    return plan;
  }
  if (const std::optional<SessionCommand> command = ParseSessionCommand(cursor)) {
    return Plan{.kind = Plan::kCommand, .command = *command};
  }
  if (cursor.IsAny({"SHOW", "DESCRIBE", "DESC", "EXPLAIN"})) return TranslateShow(cursor, nullptr);
  if (cursor.AtEnd()) return absl::InvalidArgumentError("the statement is empty");
  for (const auto& [word, advice] : kRefusedStatements) {
    if (cursor.Is(word)) cursor.Refuse(word, advice);
  }
  cursor.FailExpected("a statement");
  return cursor.status();
}

absl::StatusOr<TypedSql> WriteTyped(Cursor& cursor, Schema& schema) {
  if (IsAtDefinition(cursor)) {
    absl::StatusOr<Plan> plan = TranslateDefinition(cursor, &schema);
    RETURN_IF_ERROR(cursor.status());
    RETURN_IF_ERROR(plan.status());
    return TypedSql{.sql = std::move(plan->sql.sql), .is_definition = plan->is_definition};
  }
  if (cursor.Is("SHOW")) return TypedSql{.sql = TranslateShow(cursor, &schema).sql.sql};
  SqlWriter out(cursor, &schema, /*is_definition=*/false);
  const std::string_view explain = TakeExplain(cursor);
  SessionEffects effects;  // the frontend has them
  const std::optional<Tree> tree = ParseStatement(cursor, !explain.empty(), &effects);
  DataStatement statement = PrintStatement(cursor, explain, tree, &schema, &out);
  RETURN_IF_ERROR(cursor.status());
  TypedSql typed{.sql = out.TakeSql(),
                 .parameters = out.used_slots(),
                 .table_aliases = std::move(statement.table_aliases),
                 .is_of_one_table = statement.is_of_one_table,
                 .written = std::move(statement.written),
                 .warning = out.warning()};
  for (const TypedColumn& column : statement.columns) {
    typed.column_types.push_back(
        column.info != nullptr ? "" : DeclaredType(column.type, schema.has_mysql_semantics()));
  }
  return typed;
}

}  // namespace

absl::StatusOr<Plan> Translate(std::string_view* text, std::string_view database) {
  Cursor cursor(*text, database);
  absl::StatusOr<Plan> plan = Dispatch(cursor);
  if (plan.ok()) cursor.ExpectEnd();
  RETURN_IF_ERROR(cursor.status());
  *text = cursor.unread();
  if (plan.ok() && database != kMainDatabase && !plan->source.empty()) plan->database = database;
  return plan;
}

bool SkipToStatement(std::string_view* text) {
  for (;;) {
    text->remove_prefix(std::min(text->find_first_not_of(" \t\r\n;"), text->size()));
    if (text->empty() || IsWordChar(text->front())) return !text->empty();
    TokenMemory memory;
    Lexer lexer(*text, &memory);
    const absl::StatusOr<Token> token = lexer.Next();
    if (!token.ok() || token->kind != Token::kEnd) return true;
    text->remove_prefix(lexer.offset());
  }
}

bool IsOwnSource(std::string_view sql) {
  if (!sql.starts_with("SELECT ") || sql.find_first_of("\\(") != std::string::npos) return false;
  for (size_t at = 0; (at = sql.find('?', at)) != std::string::npos;) {
    if (++at < sql.size() && absl::ascii_isdigit(sql[at])) return false;  // MySQL has no ?1
  }
  return true;
}

// The query has one table, because a join or a subquery would have brought its source.
bool ComparesIntegerWithOtherType(std::string_view sql, TypeOfColumnIn type_of) {
  if (sql.find('=') == std::string::npos) return false;
  std::string table;
  std::vector<std::string> columns;
  sql::Lexer lexer(sql);
  sql::Token last;
  for (sql::Token token = lexer.Next(); token.kind != sql::Token::kEnd; token = lexer.Next()) {
    if (token.Is("=") && last.CanBeName()) columns.push_back(last.FoldedName());
    if (last.Is("FROM")) table = (lexer.Take(".") ? lexer.Next() : token).FoldedName();
    last = token;
  }
  return std::ranges::any_of(columns, [&](const std::string& column) {
    const std::string_view type = type_of(table, column);
    return !TypeNamed(type).is_number() || EqualsIgnoringCase(type.substr(0, 4), "YEAR");
  });
}

absl::StatusOr<TypedSql> TranslateWithSchema(std::string_view source, std::string_view database,
                                             Schema& schema) {
  Cursor cursor(source, database.empty() ? kMainDatabase : database);
  ASSIGN_OR_RETURN(TypedSql typed, WriteTyped(cursor, schema));
  sql::TrimSql(&typed.sql);  // so that it equals the text of an outlined statement
  typed.database = database;
  return typed;
}

sql::Error TranslationError(const absl::Status& why) {
  sql::Error error = sql::ErrorFromStatus(why, /*is_retriable=*/false);
  if (error.mysql_number == 0 && !absl::IsResourceExhausted(why)) {
    error.mysql_number = absl::IsUnimplemented(why) ? 1235 : 1064;
  }
  return error;
}

}  // namespace sextant::mysql

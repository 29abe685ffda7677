// See translate.h.
#include "frontend/dialect/translate.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/dialect/catalog.h"
#include "frontend/dialect/expressions.h"

namespace sextant::mysql {
namespace {

// Statements of SQL, by their first word.
constexpr std::pair<std::string_view, Plan::Effect> kStatements[] = {
    {"SELECT", Plan::kReads},     {"VALUES", Plan::kReads},     {"WITH", Plan::kWrites},
    {"INSERT", Plan::kWrites},    {"REPLACE", Plan::kWrites},   {"UPDATE", Plan::kWrites},
    {"DELETE", Plan::kWrites},    {"DO", Plan::kReads},         {"CREATE", Plan::kDefines},
    {"DROP", Plan::kDefines},     {"ALTER", Plan::kDefines},    {"TRUNCATE", Plan::kWrites},
    {"ANALYZE", Plan::kDefines},  {"REINDEX", Plan::kDefines},  {"VACUUM", Plan::kDefines},
    {"EXPLAIN", Plan::kReads},    {"PRAGMA", Plan::kControls},  {"SAVEPOINT", Plan::kReads},
    {"RELEASE", Plan::kControls}, {"ROLLBACK", Plan::kControls}};

using Advice = std::pair<std::string_view, std::string_view>;
// What only MySQL knows, and what to do instead: what a statement is, and what stands in one.
constexpr Advice kAdviceOnStatements[] = {
    {"CALL", "keep the logic in your program, or in triggers"},
    {"DATABASE", "there is one database, main"},
    {"FLUSH", "there is nothing to flush"},
    {"GRANT", "users are managed by `sextant user`"},
    {"LOAD", "use `sextant sql` with .import"},
    {"LOCK", "use START TRANSACTION; only one transaction writes at a time"},
    {"OPTIMIZE", "use VACUUM"},
    {"PROCEDURE", "keep the logic in your program, or in triggers"},
    {"RENAME", "use ALTER TABLE a RENAME TO b"},
    {"REVOKE", "users are managed by `sextant user`"},
    {"UNLOCK", "use COMMIT"},
    {"USER", "users are managed by `sextant user`"},
    {"XA", "transactions cannot span several databases"},
};
constexpr Advice kAdviceOnWords[] = {
    {"CONCAT_WS", "join the texts with ||"},
    {"DATEDIFF", "use julianday(a) - julianday(b)"},
    {"DATE_ADD", "use datetime(time, '+1 day')"},
    {"DATE_FORMAT", "use strftime(format, time)"},
    {"DATE_SUB", "use datetime(time, '-1 day')"},
    {"DIV", "use /, which divides integers without a remainder"},
    {"ENUM", "use TEXT with CHECK (column IN (...))"},
    {"FROM_UNIXTIME", "use datetime(seconds, 'unixepoch')"},
    {"INTERVAL", "use datetime(time, '+1 day')"},
    {"LOCKED", "leave SKIP LOCKED out; FOR UPDATE waits, and then finds the next rows"},
    {"MODIFY", "make a new table, copy the rows, rename it"},
    {"NOWAIT", "leave it out; a row lock is taken from a holder that is idle for a second"},
    {"RLIKE", "use REGEXP"},
    {"SEPARATOR", "use group_concat(value, separator)"},
    {"SQL_CALC_FOUND_ROWS", "count the rows by a second SELECT"},
    {"UNIX_TIMESTAMP", "use unixepoch(time)"},
    {"XOR", "use <> between the two conditions"},
};

template <size_t kSize>
std::string AdviceAmong(const Advice (&all)[kSize], const Token& token) {
  for (const auto& [word, advice] : all) {
    if (token.Is(word)) return Text(word, " is not supported: ", advice);
  }
  return {};
}

std::string AdviceOn(const Tokens& tokens) {
  std::string advice = AdviceAmong(kAdviceOnStatements, tokens[0]);
  if (advice.empty() && tokens.size() > 1) advice = AdviceAmong(kAdviceOnStatements, tokens[1]);
  for (size_t i = 0; i < tokens.size() && advice.empty(); ++i) {
    advice = AdviceAmong(kAdviceOnWords, tokens[i]);
  }
  return advice;
}

Plan SqlPlan(std::string sql, Plan::Effect effect) {
  Plan plan{.effect = effect};
  plan.sql.sql = std::move(sql);
  return plan;
}

Plan PlanOf(Shown shown) {
  Plan plan = SqlPlan(std::move(shown.sql), Plan::kControls);
  plan.table = std::move(shown.table);
  return plan;
}

bool Has(const Tokens& tokens, size_t at, std::string_view word) {
  return at < tokens.size() && tokens[at].Is(word);
}

bool HasPair(const Tokens& tokens, std::string_view first, std::string_view second) {
  return std::adjacent_find(tokens.begin(), tokens.end(), [&](const Token& a, const Token& b) {
           return a.Is(first) && b.Is(second);
         }) != tokens.end();
}

// BEGIN, START TRANSACTION, COMMIT and ROLLBACK in their forms; nullopt: something else.
std::optional<Plan> TransactionPlan(const Tokens& tokens) {
  const bool is_start = Has(tokens, 0, "START") && Has(tokens, 1, "TRANSACTION");
  if (is_start || Has(tokens, 0, "BEGIN")) {
    std::string sql = "BEGIN";
    if (HasPair(tokens, "READ", "ONLY")) sql = "BEGIN READ ONLY";
    for (const char* const mode : {"DEFERRED", "CONCURRENT", "EXCLUSIVE"}) {
      if (Has(tokens, 1, mode)) sql = Text("BEGIN ", mode);
    }
    Plan plan = SqlPlan(std::move(sql), Plan::kControls);
    plan.kind = Plan::kBegin;
    return plan;
  }
  const bool is_to_savepoint = Has(tokens, 1, "TO") || Has(tokens, 2, "TO");
  if (Has(tokens, 0, "COMMIT") || Has(tokens, 0, "END")) return Plan{.kind = Plan::kCommit};
  if (Has(tokens, 0, "ROLLBACK") && !is_to_savepoint) return Plan{.kind = Plan::kRollback};
  return std::nullopt;
}

absl::StatusOr<Plan> Statement(Tokens tokens, std::string_view source, const Session& session,
                               TokenMemory* memory) {
  Plan plan{.effect = Plan::kWrites, .advice = AdviceOn(tokens)};
  const auto* const found =
      std::find_if(std::begin(kStatements), std::end(kStatements),
                   [&](const auto& statement) { return tokens[0].Is(statement.first); });
  if (found == std::end(kStatements)) {
    return absl::UnimplementedError(
        !plan.advice.empty()
            ? plan.advice
            : Text("near \"", tokens[0].text,
                   "\": this server uses SQLite's dialect, which has no such statement"));
  }
  plan.effect = found->second;
  plan.is_insert = tokens[0].Is("INSERT") || tokens[0].Is("REPLACE");
  plan.is_plain_insert = tokens[0].Is("INSERT") && Has(tokens, 1, "INTO") &&
                         !HasPair(tokens, "ON", "DUPLICATE") && !HasPair(tokens, "ON", "CONFLICT");
  // Who says this is about to write.
  if (HasPair(tokens, "FOR", "UPDATE")) plan.effect = Plan::kWrites;
  const size_t end = tokens.size();
  const bool locks_rows = tokens[0].Is("SELECT") && end > 2 && tokens[end - 2].Is("FOR") &&
                          tokens[end - 1].Is("UPDATE");
  if (tokens[0].Is("DO")) {
    tokens[0].text = "SELECT";
    plan.is_silent = true;
  }
  if (tokens[0].Is("TRUNCATE")) {
    tokens[0].text = "DELETE FROM";
    if (Has(tokens, 1, "TABLE")) tokens.erase(tokens.begin() + 1);
  }
  if (tokens[0].Is("EXPLAIN") && !Has(tokens, 1, "QUERY")) {
    tokens[0].text = "EXPLAIN QUERY PLAN";  // as MySQL's shows the plan
  }
  const bool is_table = Has(tokens, 1, "TABLE") || Has(tokens, 2, "TABLE");
  if (is_table && (tokens[0].Is("CREATE") || tokens[0].Is("ALTER"))) {
    ASSIGN_OR_RETURN(tokens, TranslateDefinition(tokens, memory));
  }
  const bool takes_parameters = plan.effect != Plan::kDefines;
  ASSIGN_OR_RETURN(plan.sql,
                   TranslateExpressions(tokens, source, session, takes_parameters, memory));
  if (locks_rows) plan.sql.sql += " FOR UPDATE";
  return plan;
}

}  // namespace

absl::StatusOr<Plan> Translate(Tokens tokens, std::string_view source, const Session& session,
                               TokenMemory* memory) {
  if (tokens.empty()) return absl::InvalidArgumentError("the statement is empty");
  if (std::optional<Plan> plan = TransactionPlan(tokens)) return *std::move(plan);
  ASSIGN_OR_RETURN(const auto command, ParseSessionCommand(tokens, session.connection_id));
  if (command.has_value()) return Plan{.kind = Plan::kSessions, .command = *command};
  if (tokens[0].Is("SET")) {
    Plan plan{.kind = Plan::kSet};
    ASSIGN_OR_RETURN(plan.settings, ReadSet(tokens, session));
    return plan;
  }
  if (tokens[0].Is("USE")) {
    if (tokens.size() == 2 && Upper(tokens[1].text) == Upper(kDatabase)) {
      return Plan{.kind = Plan::kSet};
    }
    return absl::FailedPreconditionError(
        Text("Unknown database '", tokens.back().text, "': there is one, main"));
  }
  if (tokens[0].Is("SHOW")) {
    ASSIGN_OR_RETURN(Shown shown, Show(tokens, session));
    return PlanOf(std::move(shown));
  }
  const bool is_of_statement =
      Has(tokens, 1, "QUERY") ||
      std::any_of(std::begin(kStatements), std::end(kStatements),
                  [&](const auto& statement) { return Has(tokens, 1, statement.first); });
  if (tokens[0].Is("DESCRIBE") || tokens[0].Is("DESC") ||
      (tokens[0].Is("EXPLAIN") && !is_of_statement)) {
    ASSIGN_OR_RETURN(Shown shown, Describe(tokens, 1));
    return PlanOf(std::move(shown));
  }
  return Statement(std::move(tokens), source, session, memory);
}

}  // namespace sextant::mysql

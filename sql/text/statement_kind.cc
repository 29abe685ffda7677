// See statement_kind.h.
#include "sql/text/statement_kind.h"

#include <cstddef>
#include <utility>

#include "sql/text/lexer.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {
namespace {

constexpr std::pair<std::string_view, Verb> kVerbs[] = {
    {"SELECT", Verb::kSelect},   {"INSERT", Verb::kInsert},       {"UPDATE", Verb::kUpdate},
    {"DELETE", Verb::kDelete},   {"BEGIN", Verb::kBegin},         {"COMMIT", Verb::kCommit},
    {"END", Verb::kCommit},      {"ROLLBACK", Verb::kRollback},   {"VALUES", Verb::kSelect},
    {"REPLACE", Verb::kInsert},  {"SAVEPOINT", Verb::kSavepoint}, {"RELEASE", Verb::kRelease},
    {"EXPLAIN", Verb::kExplain}, {"PRAGMA", Verb::kPragma},       {"CREATE", Verb::kCreate},
    {"ALTER", Verb::kAlter},     {"DROP", Verb::kDrop},           {"ANALYZE", Verb::kAnalyze},
    {"REINDEX", Verb::kReindex}, {"VACUUM", Verb::kVacuum},       {"ATTACH", Verb::kAttach},
    {"DETACH", Verb::kDetach}};

Verb VerbOf(const Token& token) {
  for (const auto& [keyword, verb] : kVerbs) {
    if (token.Is(keyword)) return verb;
  }
  return token.kind == Token::kEnd ? Verb::kEmpty : Verb::kUnknown;
}

// WITH a(x) AS (...), b AS (...) VERB. A table may be named like a verb, so the position decides.
Verb VerbAfterWith(Lexer* lexer) {
  size_t depth = 0;
  for (Token token = lexer->Next(); token.kind != Token::kEnd && !token.Is(";");
       token = lexer->Next()) {
    if (token.Is("(")) ++depth;
    if (!token.Is(")") || depth == 0 || --depth > 0) continue;
    const Token next = lexer->Next();
    if (next.IsAnyOf({"SELECT", "VALUES", "INSERT", "REPLACE", "UPDATE", "DELETE"})) {
      return VerbOf(next);
    }
    if (!next.IsAnyOf({"AS", ","})) break;
  }
  return Verb::kUnknown;
}

// ROLLBACK [TRANSACTION [name]] TO ...
bool IsToSavepoint(Lexer* lexer) {
  if (lexer->Take("TRANSACTION") && !lexer->Peek().IsAnyOf({"TO", ";"})) lexer->Next();
  return lexer->Take("TO");
}

// PRAGMA [schema.]name [= value | (value)]. Settings belong to a session, so they are made where
// the session writes.
bool PragmaMayChange(Lexer* lexer) {
  Token name = lexer->Next().Unquoted();
  if (lexer->Take(".")) name = lexer->Next().Unquoted();
  if (name.IsAnyOf({"OPTIMIZE", "INCREMENTAL_VACUUM", "WAL_CHECKPOINT"})) return true;
  // The argument of these names what to report on.
  return lexer->Next().IsAnyOf({"=", "("}) &&
         !name.IsAnyOf({"TABLE_INFO", "TABLE_XINFO", "TABLE_LIST", "INDEX_LIST", "INDEX_INFO",
                        "INDEX_XINFO", "FOREIGN_KEY_LIST", "FOREIGN_KEY_CHECK", "INTEGRITY_CHECK",
                        "QUICK_CHECK"});
}

StatementKind WithoutEffect(Verb verb) {
  return {.verb = verb,
          .may_change = false,
          .may_commit = false,
          .may_roll_back = false,
          .needs_writer = false};
}

// [OR action] [INTO | FROM] [schema.]table
WrittenName TakeTarget(Lexer* lexer, size_t size) {
  if (lexer->Take("OR")) lexer->Next();
  if (!lexer->Take("INTO")) lexer->Take("FROM");
  WrittenName target;
  Token name = lexer->Next();
  if (name.CanBeName() && lexer->Take("."))
    target.schema = std::exchange(name, lexer->Next()).FoldedName();
  if (name.CanBeName()) target.table = name.FoldedName();
  target.end = size - lexer->rest().size();
  return target;
}

StatementKind KindOf(std::string_view sql) {
  const size_t size = sql.size();
  SkipToStatement(&sql);
  Lexer lexer(sql);
  const Token first = lexer.Next();
  Verb verb = first.Is("WITH") ? VerbAfterWith(&lexer) : VerbOf(first);
  if (verb == Verb::kRollback && IsToSavepoint(&lexer)) verb = Verb::kRollbackTo;
  StatementKind kind = WithoutEffect(verb);
  switch (verb) {
    case Verb::kUnknown:
      return {};
    case Verb::kEmpty:
    case Verb::kSelect:
    case Verb::kExplain:
    case Verb::kRollbackTo:
      break;
    case Verb::kCommit:
      return {.verb = verb, .after = StatementKind::kNone};
    case Verb::kRelease:  // commits if its savepoint began the transaction
      return {.verb = verb};
    case Verb::kRollback:
      kind.may_roll_back = true;
      kind.after = StatementKind::kNone;
      break;
    case Verb::kBegin:
    case Verb::kSavepoint:
      kind.needs_writer = !TakeBegin(&sql).value_or(Begin()).is_read_only;
      kind.after = StatementKind::kOpen;
      break;
    default:
      kind.may_change = kind.needs_writer = verb != Verb::kPragma || PragmaMayChange(&lexer);
  }
  if (kind.changes_rows()) kind.target = TakeTarget(&lexer, size);
  return kind;
}

}  // namespace

StatementKind Classify(std::string_view sql) {
  StatementKind kind = KindOf(sql);
  kind.is_classified = true;
  return kind;
}

StatementKind ClassifyScript(std::string_view script) {
  StatementKind all = Classify(TakeStatement(&script));
  while (!script.empty()) {
    const StatementKind next = Classify(TakeStatement(&script));
    all.may_change |= next.may_change;
    all.may_commit |= next.may_commit;
    all.may_roll_back |= next.may_roll_back;
    all.needs_writer |= next.needs_writer;
    if (next.after != StatementKind::kAsBefore) all.after = next.after;
  }
  return all;
}

bool MayHaveCommitted(bool in_transaction, const std::vector<StatementKind>& statements) {
  for (const StatementKind& kind : statements) {
    if (kind.may_commit) return true;
    if (kind.may_roll_back) in_transaction = false;
    if (kind.may_change && !in_transaction) return true;
    if (kind.after == StatementKind::kOpen) in_transaction = true;
  }
  return false;
}

bool IsOpenAfter(bool in_transaction, const std::vector<StatementKind>& statements) {
  for (const StatementKind& kind : statements) {
    if (kind.after != StatementKind::kAsBefore) in_transaction = kind.after == StatementKind::kOpen;
  }
  return in_transaction;
}

bool AsksOwnWrites(std::string_view sql) {
  Lexer lexer(sql);
  for (Token token = lexer.Next(); token.kind != Token::kEnd; token = lexer.Next()) {
    if (token.kind == Token::kQuotedName) token = token.Unquoted();
    if (token.IsAnyOf({"LAST_INSERT_ROWID", "CHANGES", "TOTAL_CHANGES"})) return true;
  }
  return false;
}

}  // namespace sextant::sql

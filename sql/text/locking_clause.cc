// See locking_clause.h.
#include "sql/text/locking_clause.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "sql/text/lexer.h"

namespace sextant::sql {
namespace {

// Spares most statements the lexer.
bool MayHaveClause(std::string_view sql) {
  constexpr std::string_view kWord = "for";
  const auto is_same = [](char c, char lower) { return (c | 0x20) == lower; };
  return std::search(sql.begin(), sql.end(), kWord.begin(), kWord.end(), is_same) != sql.end();
}

// After FOR. Both FOR and SHARE can be names too, so what follows decides.
std::optional<LockingClause> TakeClause(Lexer* lexer) {
  LockingClause clause{.is_shared = lexer->Take("SHARE")};
  if (!clause.is_shared && !lexer->Take("UPDATE")) return std::nullopt;
  for (bool has_more = lexer->Take("OF"); has_more; has_more = lexer->Take(",")) {
    Token name = lexer->Next();
    if (lexer->Take(".")) name = lexer->Next();
    if (!name.CanBeName()) return std::nullopt;
    clause.tables.push_back(name.FoldedName());
  }
  if (lexer->Take("NOWAIT")) {
    clause.on_conflict = LockingClause::kNoWait;
  } else if (lexer->Take("SKIP")) {
    if (!lexer->Take("LOCKED")) return std::nullopt;
    clause.on_conflict = LockingClause::kSkipLocked;
  }
  const Token next = lexer->Peek();
  if (next.kind != Token::kEnd && !next.IsAnyOf({")", ";", "FOR", "ON", "RETURNING"}))
    return std::nullopt;
  return clause;
}

}  // namespace

std::vector<LockingClause> TakeLockingClauses(std::string* sql) {
  std::vector<LockingClause> clauses;
  if (!MayHaveClause(*sql)) return clauses;
  std::string plain;
  const char* uncopied = sql->data();
  for (Lexer lexer(*sql); !lexer.rest().empty();) {
    const char* const before = lexer.rest().data();
    if (!lexer.Next().Is("FOR")) continue;
    Lexer ahead = lexer;
    std::optional<LockingClause> clause = TakeClause(&ahead);
    if (!clause.has_value()) continue;
    clause->offset = plain.append(uncopied, before).size();
    clauses.push_back(*std::move(clause));
    lexer = ahead;
    uncopied = lexer.rest().data();
  }
  if (!clauses.empty()) *sql = plain.append(*sql, uncopied - sql->data());
  return clauses;
}

}  // namespace sextant::sql

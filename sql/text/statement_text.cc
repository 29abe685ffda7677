// See statement_text.h.
#include "sql/text/statement_text.h"

#include <algorithm>

#include "absl/strings/ascii.h"

namespace sextant::sql {

StatementBoundary::State StatementBoundary::After(const Token& token) const {
  if (token.Is(";")) {
    return state_ == kTrigger || state_ == kTriggerSemicolon ? kTriggerSemicolon : kStart;
  }
  switch (state_) {
    case kStart:
      return token.Is("CREATE") ? kCreate : token.Is("EXPLAIN") ? kExplain : kOther;
    case kExplain:  // QUERY PLAN may follow
      if (token.Is("CREATE")) return kCreate;
      return token.IsAnyOf({"EXPLAIN", "TEMP", "TEMPORARY", "TRIGGER", "END"}) ? kOther : kExplain;
    case kCreate:
      if (token.Is("TRIGGER")) return kTrigger;
      return token.IsAnyOf({"TEMP", "TEMPORARY"}) ? kCreate : kOther;
    case kTriggerSemicolon:
      return token.Is("END") ? kTriggerEnd : kTrigger;
    case kTrigger:
    case kTriggerEnd:
      return kTrigger;
    case kOther:
      break;
  }
  return kOther;
}

bool StatementBoundary::EndsAt(const Token& token) {
  state_ = After(token);
  return state_ == kStart;
}

std::string_view TakeStatement(std::string_view* script) {
  SkipToStatement(script);
  Lexer lexer(*script);
  StatementBoundary boundary;
  Token token = lexer.Next();
  while (token.kind != Token::kEnd && !boundary.EndsAt(token)) token = lexer.Next();
  const std::string_view statement = script->substr(0, script->size() - lexer.rest().size());
  *script = lexer.rest();
  return statement;
}

void SkipToStatement(std::string_view* sql) {
  Lexer lexer(*sql);
  Token token = lexer.Next();
  while (token.Is(";")) token = lexer.Next();
  sql->remove_prefix(sql->size() - lexer.rest().size() - token.text.size());
}

bool IsBlankSql(std::string_view sql) {
  SkipToStatement(&sql);
  return sql.empty();
}

void TrimSql(std::string* sql) {
  std::string_view rest = *sql;
  SkipToStatement(&rest);
  sql->erase(0, sql->size() - rest.size());
  absl::StripTrailingAsciiWhitespace(sql);
}

std::optional<Begin> TakeBegin(std::string_view* sql) {
  Lexer lexer(*sql);
  if (!lexer.Take("BEGIN")) return std::nullopt;
  const Token mode = lexer.Peek();
  if (mode.IsAnyOf({"DEFERRED", "IMMEDIATE", "EXCLUSIVE", "CONCURRENT"})) lexer.Next();
  Begin begin{.is_deferred = mode.Is("DEFERRED"),
              .is_concurrent = mode.Is("CONCURRENT"),
              .is_exclusive = mode.Is("EXCLUSIVE")};
  lexer.Take("TRANSACTION");
  if (lexer.Take("READ")) {
    begin.is_read_only = lexer.Take("ONLY");
    if (!begin.is_read_only && !lexer.Take("WRITE")) return std::nullopt;
  } else {
    begin.is_read_only = lexer.Take("READONLY");
  }
  const Token last = lexer.Next();
  if (last.kind != Token::kEnd && !last.Is(";")) return std::nullopt;
  *sql = lexer.rest();
  return begin;
}

bool IsTemporaryDefinition(std::string_view sql) {
  Lexer lexer(sql);
  return lexer.Next().IsAnyOf({"CREATE", "DROP"}) && lexer.Next().IsAnyOf({"TEMP", "TEMPORARY"});
}

bool Mentions(std::string_view sql, std::string_view lower_word) {
  const auto is_same = [](char c, char lower) { return (c | 0x20) == (lower | 0x20); };
  return !std::ranges::search(sql, lower_word, is_same).empty();
}

}  // namespace sextant::sql

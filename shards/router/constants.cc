// See constants.h.
#include "shards/router/constants.h"

#include "common/base/text.h"

namespace sextant::shard {
namespace {

// Their results depend only on their arguments.
bool IsPureCall(const Tokens& tokens, size_t at) {
  return tokens[at + 1].Is("(") &&
         tokens[at].IsAnyOf({"CAST", "UNHEX", "REPLACE", "IFNULL", "IIF", "MYSQL_UNHEX",
                             "MYSQL_COMPARAND", "MYSQL_DATE", "MYSQL_DATETIME"});
}

// A cast to a number would change how its result is compared.
bool IsPartOfConstant(const Tokens& tokens, size_t at) {
  const sql::Token token = tokens[at];
  if (token.kind != sql::Token::kWord)
    return token.kind != sql::Token::kQuotedName && !token.Is(".");
  if (token.IsAnyOf({"BLOB", "TEXT"})) return tokens[at - 1].Is("AS");
  return token.Is("AS") ? tokens[at + 1].IsAnyOf({"BLOB", "TEXT"})
                        : token.IsAnyOf({"IS", "NULL"}) || IsPureCall(tokens, at);
}

// Behind the constant that begins at `at`; `at` itself if none does.
size_t EndOfConstant(const Tokens& tokens, size_t at) {
  if (tokens[at].kind == sql::Token::kBlob) return at + 1;
  if (!IsPureCall(tokens, at)) return at;
  const size_t close = tokens.Closing(at + 1);
  for (size_t inner = at + 2; inner < close; ++inner) {
    if (!IsPartOfConstant(tokens, inner)) return at;
  }
  return close + 1;
}

}  // namespace

WithoutConstants TakeOutConstants(const Tokens& tokens) {
  WithoutConstants made;
  size_t copied = 0;
  const auto copy_up_to = [&](size_t end) {
    for (size_t at = copied; at < end; ++at) {
      if (tokens[at].kind != sql::Token::kParameter) continue;
      made.sql += Text(tokens.Cut(copied, at).sql, " ?", tokens.Cut(at, at + 1).parameters[0], " ");
      copied = at + 1;
    }
    made.sql += tokens.Cut(copied, end).sql;
  };
  for (size_t at = 0; at < tokens.size(); ++at) {
    const size_t end = EndOfConstant(tokens, at);
    if (end == at) continue;
    copy_up_to(at);
    const int number =
        static_cast<int>(tokens.parameter_names().size() + made.constants.size()) + 1;
    made.constants[number] = tokens.Cut(at, end);
    made.sql += Text(" ?", number, " ");
    copied = end;
    at = end - 1;
  }
  if (!made.constants.empty()) copy_up_to(tokens.size());
  return made;
}

}  // namespace sextant::shard

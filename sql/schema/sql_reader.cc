// See sql_reader.h.
#include "sql/schema/sql_reader.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "common/base/text.h"
#include "sql/request/types.h"
#include "sql/text/quote.h"

namespace sextant::schema {
namespace {

constexpr std::string_view kNoteBegin = "/*mysql ";

bool CanBeName(const sql::Token& token) {
  return token.kind == sql::Token::kWord || token.kind == sql::Token::kQuotedName ||
         token.kind == sql::Token::kString;
}

}  // namespace

absl::Status NumberedError(int number, std::string_view message) {
  return sql::ToStatus({.code = absl::StatusCode::kInvalidArgument,
                        .message = std::string(message),
                        .mysql_number = static_cast<uint16_t>(number)});
}

absl::Status Unsupported(std::string_view what, std::string_view advice) {
  return NumberedError(1235, Text(what, " is not supported: ", advice));
}

bool IsSameName(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, {}, absl::ascii_tolower, absl::ascii_tolower);
}

std::string Lower(std::string_view text) { return absl::AsciiStrToLower(Text(text)); }

std::string Quoted(std::string_view text, char quote) { return sql::InQuotes(text, quote); }

std::string MysqlLiteral(std::string_view text) {
  return absl::StrReplaceAll(Quoted(text, '\''), {{"\\", "\\\\"}, {"\n", "\\n"}, {"\r", "\\r"}});
}

std::string Unquoted(const sql::Token& token) {
  const std::string_view inner = token.Unquoted().text;
  if (inner.size() == token.text.size() || token.text[0] == '[') return std::string(inner);
  std::string text;
  for (size_t i = 0; i < inner.size(); i += inner[i] == token.text[0] ? 2 : 1) text += inner[i];
  return text;
}

std::string Note(std::string_view text) {
  if (text.empty()) return "";
  return Text(" ", kNoteBegin, absl::StrReplaceAll(Text(text), {{"~", "~~"}, {"*/", "*~/"}}), "*/");
}

bool HasName(std::string_view sql, std::string_view name) {
  sql::Lexer lexer(sql);
  for (sql::Token token = lexer.Next(); token.kind != sql::Token::kEnd; token = lexer.Next()) {
    const bool is_name = CanBeName(token) && token.kind != sql::Token::kString;
    if (is_name && IsSameName(Unquoted(token), name)) return true;
  }
  return false;
}

sql::Token SqlReader::Peek(int ahead) const {
  sql::Lexer lexer = lexer_;
  while (ahead-- > 0) lexer.Next();
  return lexer.Next();
}

bool SqlReader::Accept(std::string_view words) {
  sql::Lexer lexer = lexer_;
  while (!words.empty()) {
    const size_t size = std::min(words.find(' '), words.size());
    if (!lexer.Next().Is(words.substr(0, size))) return false;
    words.remove_prefix(std::min(size + 1, words.size()));
  }
  lexer_ = lexer;
  return true;
}

std::string_view SqlReader::AcceptAny(std::initializer_list<std::string_view> choices) {
  for (const std::string_view choice : choices) {
    if (Accept(choice)) return choice;
  }
  return {};
}

void SqlReader::Expect(std::string_view words) {
  if (!Accept(words)) FailExpected(words);
}

std::string SqlReader::Name() {
  if (CanBeName(Peek())) return Unquoted(Take());
  FailExpected("a name");
  return "";
}

std::string SqlReader::TableName() {
  std::string name = Name();
  if (!Accept(".")) return name;
  if (!IsSameName(name, "main")) Fail(NumberedError(1049, Text("Unknown database '", name, "'")));
  return Name();
}

std::vector<std::string> SqlReader::Names() {
  std::vector<std::string> names;
  Expect("(");
  do {
    names.push_back(Name());
  } while (Accept(","));
  Expect(")");
  return names;
}

int64_t SqlReader::Number() {
  const std::string_view text = Peek().text;
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) FailExpected("a whole number");
  Take();
  return number;
}

std::string_view SqlReader::Parenthesized() {
  Expect("(");
  const char* const begin = rest().data();
  for (int depth = 1; !AtEnd();) {
    const sql::Token token = Take();
    depth += static_cast<int>(token.Is("(")) - static_cast<int>(token.Is(")"));
    if (depth == 0) return {begin, token.text.data()};
  }
  FailExpected(")");
  return {};
}

std::optional<std::string> SqlReader::TakeNote() {
  sql::Lexer lexer = lexer_;
  sql::Token token = lexer.NextRaw();
  if (token.kind == sql::Token::kSpace) token = lexer.NextRaw();
  if (!token.text.starts_with(kNoteBegin) || token.is_unclosed) return std::nullopt;
  lexer_ = lexer;
  token.text.remove_prefix(kNoteBegin.size());
  token.text.remove_suffix(2);
  return absl::StrReplaceAll(Text(token.text), {{"~~", "~"}, {"~/", "/"}});
}

const char* SqlReader::Mark() const {
  const sql::Token next = Peek();
  return next.kind == sql::Token::kEnd ? rest().data() : next.text.data();
}

std::string_view SqlReader::Since(const char* mark) const {
  if (!status_.ok() || rest().data() <= mark) return {};
  return {mark, rest().data()};
}

void SqlReader::Fail(absl::Status status) {
  if (status.ok() || !status_.ok()) return;
  status_ = std::move(status);
  lexer_ = sql::Lexer(rest().substr(rest().size()));
}

void SqlReader::FailExpected(std::string_view what) {
  const std::string_view near = Peek().text.substr(0, 80);
  Fail(NumberedError(1064, Text("near \"", near, "\": syntax error, expected ", what)));
}

}  // namespace sextant::schema

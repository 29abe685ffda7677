// See error_place.h.
#include "cli/sql/error_place.h"

#include <sqlite3.h>

#include <algorithm>
#include <cctype>
#include <memory>
#include <vector>

#include "absl/strings/match.h"
#include "cli/sql/cell_lines.h"
#include "common/base/text.h"
#include "sql/text/lexer.h"
#include "sql/text/sqlite_message.h"

namespace sextant::cli {
namespace {

constexpr size_t kLongestChecked = 1 << 20;

// A grammar needs no tables: an empty database finds the same fault.
std::optional<size_t> SyntaxErrorOffset(std::string_view sql, std::string_view message) {
  while (!sql.empty() && std::isspace(static_cast<unsigned char>(sql.back())) != 0) {
    sql.remove_suffix(1);
  }
  sqlite3* handle = nullptr;
  sqlite3_open(":memory:", &handle);
  const std::unique_ptr<sqlite3, int (*)(sqlite3*)> database(handle, &sqlite3_close);
  sqlite3_stmt* statement = nullptr;
  sqlite3_prepare_v2(handle, sql.data(), static_cast<int>(sql.size()), &statement, nullptr);
  sqlite3_finalize(statement);
  const int offset = sqlite3_error_offset(handle);
  if (offset < 0 || message != sqlite3_errmsg(handle)) return std::nullopt;
  return static_cast<size_t>(offset);
}

struct Name {
  std::string text;  // without quotes: t.a
  size_t at = 0;
};

std::vector<Name> NamesIn(std::string_view sql) {
  std::vector<Name> names;
  bool goes_on = false;  // after a dot
  for (sql::Lexer lexer(sql); !lexer.rest().empty();) {
    const sql::Token token = lexer.Next();
    const bool is_name = token.kind == sql::Token::kWord || token.kind == sql::Token::kQuotedName ||
                         token.kind == sql::Token::kNumber;
    if (is_name && goes_on) {
      names.back().text += Text(".", token.Unquoted().text);
    } else if (is_name) {
      names.push_back({std::string(token.Unquoted().text),
                       static_cast<size_t>(token.text.data() - sql.data())});
    }
    goes_on = token.Is(".") && !names.empty();
  }
  return names;
}

}  // namespace

std::optional<size_t> ErrorOffset(const std::string& sql, std::string_view message) {
  if (sql.size() > kLongestChecked) return std::nullopt;
  const auto [mistake, name] = sql::ParseSqliteMessage(message);
  if (mistake == sql::Mistake::kTooDeep) return std::nullopt;  // SQLite 3.46 could crash on it
  if (const auto offset = SyntaxErrorOffset(sql, message); offset.has_value()) return offset;
  // This includes a syntax error in a trigger, whose table an empty database does not know.
  if (name.empty()) return std::nullopt;
  std::vector<size_t> places;
  int selects = 0;
  for (const Name& candidate : NamesIn(sql)) {
    if (absl::EqualsIgnoreCase(candidate.text, std::string(name))) places.push_back(candidate.at);
    selects += absl::EqualsIgnoreCase(candidate.text, "select") ? 1 : 0;
  }
  // Where there are several queries, one may know the name and another not.
  const bool is_first_wrong = selects <= 1 && mistake != sql::Mistake::kSyntax;
  if (places.empty() || (places.size() > 1 && !is_first_wrong)) return std::nullopt;
  return places.front();
}

std::string ShowPlace(std::string_view sql, size_t offset) {
  constexpr size_t kBefore = 50, kShown = 78;
  const auto is_inside = [](char c) { return (c & 0xc0) == 0x80; };  // of a character
  size_t start = offset > kBefore ? offset - kBefore : 0;
  while (start < offset && is_inside(sql[start])) ++start;
  size_t end = std::min(start + kShown, sql.size());
  while (end < sql.size() && end > offset && is_inside(sql[end])) --end;
  std::string line(sql.substr(start, end - start));
  std::replace_if(
      line.begin(), line.end(), [](char c) { return std::isspace(static_cast<unsigned char>(c)); },
      ' ');
  const size_t column = CountCharacters(sql.substr(start, offset - start));
  constexpr std::string_view kLeft = "error here ---";
  return column < 25
             ? Text("  ", line, "\n  ", std::string(column, ' '), "^--- error here")
             : Text("  ", line, "\n  ", std::string(column - kLeft.size(), ' '), kLeft, "^");
}

}  // namespace sextant::cli

// See completion.h.
#include "cli/sql/completion.h"

#include <sqlite3.h>

#include <algorithm>
#include <cctype>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "cli/sql/dot_commands.h"
#include "cli/sql/shell.h"
#include "cli/sql/value_text.h"
#include "common/base/utf8.h"

namespace sextant::cli {
namespace {

// A broken view ends the list early, which is better than none.
std::vector<std::string> NamesInSchema(Shell* shell) {
  std::vector<std::string> names;
  shell->runner()
      .Query(
          "SELECT name FROM sqlite_schema WHERE substr(name, 1, 7) <> 'sqlite_' "
          "UNION SELECT c.name FROM sqlite_schema AS t, pragma_table_info(t.name) AS c "
          "WHERE t.type = 'table'",
          {}, [&](const v1::Row& row) { names.push_back(PlainText(row.values(0))); })
      .IgnoreError();
  return names;
}

void AddKeywords(std::string_view word, std::vector<std::string>* words) {
  const bool is_lower = std::islower(static_cast<unsigned char>(word.back())) != 0;
  for (int i = 0; i < sqlite3_keyword_count(); ++i) {
    const char* text = nullptr;
    int size = 0;
    sqlite3_keyword_name(i, &text, &size);
    const std::string keyword(text, static_cast<size_t>(size));
    words->push_back(is_lower ? absl::AsciiStrToLower(keyword) : keyword);
  }
}

}  // namespace

std::string_view LastWord(std::string_view line) {
  size_t start = line.size();
  while (start > 0) {
    const char c = line[start - 1];
    const bool is_word = std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' ||
                         (c & 0x80) != 0 || (c == '.' && start == 1);
    if (!is_word) break;
    --start;
  }
  return line.substr(start);
}

Completion CompletionOf(std::string_view line, const std::vector<std::string>& words) {
  const std::string word(LastWord(line));
  std::set<std::string> found;
  for (const std::string& candidate : words) {
    if (absl::StartsWithIgnoreCase(candidate, word)) found.insert(candidate);
  }
  if (found.empty()) return {};
  std::string common = found.begin()->substr(word.size());
  for (const std::string& candidate : found) {
    const std::string rest = candidate.substr(word.size());
    const auto differ = std::mismatch(common.begin(), common.end(), rest.begin(), rest.end());
    common.erase(differ.first, common.end());
  }
  // Half a character is no text.
  while (found.size() > 1 && !IsUtf8(common)) common.pop_back();
  if (found.size() == 1) return {.rest = common + " ", .choices = {}};
  if (!common.empty()) return {.rest = common, .choices = {}};
  return {.rest = "", .choices = {found.begin(), found.end()}};
}

std::vector<std::string> WordsFor(Shell* shell, std::string_view line) {
  const std::string_view word = LastWord(line);
  if (word.size() == line.size() && word.substr(0, 1) == ".") return DotCommandNames();
  std::vector<std::string> words = NamesInSchema(shell);
  if (!word.empty() && line[0] != '.') AddKeywords(word, &words);
  return words;
}

void PrintInColumns(const std::vector<std::string>& names, std::ostream* out) {
  size_t widest = 0;
  for (const std::string& name : names) widest = std::max(widest, name.size());
  const size_t columns = std::max<size_t>(1, 80 / (widest + 2));
  const size_t rows = (names.size() + columns - 1) / columns;
  for (size_t row = 0; row < rows; ++row) {
    for (size_t i = row; i < names.size(); i += rows) {
      *out << (i < rows ? "" : "  ") << names[i] << std::string(widest - names[i].size(), ' ');
    }
    *out << "\n";
  }
}

}  // namespace sextant::cli

// See statement_kind.h.
#include "common/sql/statement_kind.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <string>
#include <vector>

namespace sextant::client {
namespace {

constexpr std::array<std::string_view, 11> kChanging = {"insert", "update",  "delete", "replace",
                                                        "create", "drop",    "alter",  "commit",
                                                        "end",    "release", "vacuum"};
constexpr std::array<std::string_view, 3> kCommitting = {"commit", "end", "release"};
constexpr std::array<std::string_view, 2> kMaintaining = {"reindex", "analyze"};
constexpr std::array<std::string_view, 3> kOwnWrites = {"last_insert_rowid", "changes",
                                                        "total_changes"};
// PRAGMAs whose argument is what they are asked about, not a value to set.
constexpr std::array<std::string_view, 10> kAsking = {
    "table_info",  "table_xinfo",      "table_list",        "index_list",      "index_info",
    "index_xinfo", "foreign_key_list", "foreign_key_check", "integrity_check", "quick_check"};
constexpr std::array<std::string_view, 2> kActing = {"optimize", "incremental_vacuum"};

bool IsWordChar(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' ||
         static_cast<unsigned char>(c) >= 0x80;
}

// Without comments and blanks at its start.
std::string_view SkipBlanks(std::string_view sql) {
  while (!sql.empty()) {
    if (std::isspace(static_cast<unsigned char>(sql[0])) != 0 || sql[0] == ';') {
      sql.remove_prefix(1);
    } else if (sql.substr(0, 2) == "--") {
      sql.remove_prefix(std::min(sql.find('\n'), sql.size()));
    } else if (sql.substr(0, 2) == "/*") {
      const size_t end = sql.find("*/", 2);
      sql.remove_prefix(end == std::string_view::npos ? sql.size() : end + 2);
    } else {
      break;
    }
  }
  return sql;
}

// In lower case; those in strings and comments too.
std::vector<std::string> Words(std::string_view sql) {
  std::vector<std::string> words;
  bool is_inside = false;
  for (const char c : sql) {
    if (!IsWordChar(c)) {
      is_inside = false;
      continue;
    }
    if (!is_inside) words.emplace_back();
    is_inside = true;
    words.back() += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  return words;
}

bool Has(const std::vector<std::string>& words, std::string_view word) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

template <size_t n>
bool HasAny(const std::vector<std::string>& words, const std::array<std::string_view, n>& of) {
  return std::any_of(of.begin(), of.end(), [&](std::string_view word) { return Has(words, word); });
}

bool IsOneOf(std::string_view word, std::initializer_list<std::string_view> of) {
  return std::find(of.begin(), of.end(), word) != of.end();
}

// Of a PRAGMA, or a script that has some. Settings belong to a session: they are made where it
// writes.
bool SetsPragma(std::string_view sql, const std::vector<std::string>& words) {
  return sql.find('=') != std::string_view::npos || HasAny(words, kActing) ||
         (sql.find('(') != std::string_view::npos && !HasAny(words, kAsking));
}

StatementKind::After AfterScript(const std::vector<std::string>& words) {
  StatementKind::After after = StatementKind::kAsBefore;
  for (const std::string& word : words) {
    if (IsOneOf(word, {"begin", "savepoint"})) after = StatementKind::kOpen;
    if (IsOneOf(word, {"commit", "end", "rollback"})) after = StatementKind::kNone;
  }
  return after;
}

StatementKind KindOfScript(std::string_view sql) {
  const std::vector<std::string> words = Words(sql);
  const bool sets_pragma = Has(words, "pragma") && SetsPragma(sql, words);
  const bool changes = HasAny(words, kChanging) || HasAny(words, kMaintaining) || sets_pragma;
  const bool begins = (Has(words, "begin") && !Has(words, "only")) || Has(words, "savepoint");
  return {.may_change = changes,
          .may_commit = HasAny(words, kCommitting),
          .may_roll_back = Has(words, "rollback"),
          .after = AfterScript(words),
          .needs_writer = changes || begins};
}

constexpr StatementKind kReads{
    .may_change = false, .may_commit = false, .may_roll_back = false, .needs_writer = false};
// What begins a transaction changes nothing, but what follows may.
StatementKind Beginning(bool needs_writer) {
  return {.may_change = false,
          .may_commit = false,
          .may_roll_back = false,
          .after = StatementKind::kOpen,
          .needs_writer = needs_writer};
}

}  // namespace

StatementKind KindOf(std::string_view sql, bool is_script) {
  sql = SkipBlanks(sql);
  if (is_script) return KindOfScript(sql);
  // A long text is data; its first words decide, but for WITH.
  const std::vector<std::string> first = Words(sql.substr(0, 200));
  const std::string word = first.empty() ? "" : first[0];
  if (word.empty() || IsOneOf(word, {"select", "values", "explain"})) return kReads;
  if (word == "begin") return Beginning(/*needs_writer=*/!Has(first, "only"));
  if (word == "savepoint") return Beginning(/*needs_writer=*/true);
  if (IsOneOf(word, {"commit", "end"})) return {.after = StatementKind::kNone};
  if (word == "release") return {};
  StatementKind kind = kReads;
  if (word == "rollback") {
    const size_t to = first.size() > 1 && first[1] == "transaction" ? 2 : 1;
    kind.may_roll_back = first.size() <= to || first[to] != "to";
    if (kind.may_roll_back) kind.after = StatementKind::kNone;
  } else if (word == "pragma") {
    kind.may_change = kind.needs_writer = SetsPragma(sql, first);
  } else {
    kind.may_change = kind.needs_writer = word != "with" || HasAny(Words(sql), kChanging);
  }
  return kind;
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

// Asked of every statement, and of texts of any size: copies nothing.
bool AsksOwnWrites(std::string_view sql) {
  const auto is_equal = [](char c, char lower) {
    return std::tolower(static_cast<unsigned char>(c)) == lower;
  };
  while (!sql.empty()) {
    const auto begin = std::find_if(sql.begin(), sql.end(), IsWordChar);
    const auto end = std::find_if_not(begin, sql.end(), IsWordChar);
    for (const std::string_view word : kOwnWrites) {
      if (std::equal(begin, end, word.begin(), word.end(), is_equal)) return true;
    }
    sql.remove_prefix(static_cast<size_t>(end - sql.begin()));
  }
  return false;
}

}  // namespace sextant::client

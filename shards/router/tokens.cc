// See tokens.h.
#include "shards/router/tokens.h"

#include <algorithm>
#include <charconv>
#include <map>

namespace sextant::shard {
namespace {

constexpr int kMaxParameters = 250'000;  // SQLite refuses more

}  // namespace

Piece& Piece::operator+=(const Piece& more) {
  sql += more.sql;
  parameters.insert(parameters.end(), more.parameters.begin(), more.parameters.end());
  return *this;
}

Piece& Piece::operator+=(std::string_view text) {
  sql += text;
  return *this;
}

void Piece::AppendTo(sql::Statement* statement, const sql::Row& values) const {
  statement->sql += sql;
  for (const int number : parameters) statement->parameters.push_back(values[number - 1]);
}

sql::Statement Piece::With(const sql::Row& values) const {
  sql::Statement statement;
  AppendTo(&statement, values);
  return statement;
}

Tokens::Tokens(std::string_view sql) {
  sql::Lexer lexer(sql);
  std::map<std::string_view, int> numbers;
  int depth = 0;
  for (sql::Token token = lexer.Next(); token.kind != sql::Token::kEnd; token = lexer.Next()) {
    if (token.Is(";") && items_.empty()) continue;
    if (token.Is(")")) --depth;
    Item& item = items_.emplace_back(Item{token, depth});
    if (token.Is("(")) ++depth;
    if (token.kind != sql::Token::kParameter) continue;
    // As SQLite numbers them.
    item.parameter = static_cast<int>(names_.size()) + 1;
    if (token.text[0] == '?') {
      std::from_chars(token.text.data() + 1, token.text.data() + token.text.size(), item.parameter);
    } else {
      item.parameter = numbers.emplace(token.text, item.parameter).first->second;
    }
    item.parameter = std::clamp(item.parameter, 1, kMaxParameters);
    names_.resize(std::max<size_t>(names_.size(), item.parameter));
    std::string& name = names_[item.parameter - 1];
    if (name.empty() && token.text != "?") name = token.text;
  }
  while (!items_.empty() && items_.back().token.Is(";")) items_.pop_back();
}

size_t Tokens::Find(Words words, size_t from) const {
  while (from < size() && (items_[from].depth > 0 || !items_[from].token.IsAnyOf(words))) ++from;
  return std::min(from, size());
}

size_t Tokens::IndexAt(const char* place) const {
  const auto precedes = [place](const Item& item) { return item.token.text.data() < place; };
  return std::ranges::partition_point(items_, precedes) - items_.begin();
}

size_t Tokens::Count(Words words) const {
  return std::ranges::count_if(items_, [&](const Item& item) { return item.token.IsAnyOf(words); });
}

size_t Tokens::Closing(size_t open) const {
  size_t at = open + 1;
  while (at < size() && items_[at].depth > items_[open].depth) ++at;
  return at;
}

bool Tokens::HasSubquery(size_t from, size_t to) const {
  for (size_t at = from; at < to; ++at) {
    const sql::Token token = (*this)[at];
    if (token.Is("SELECT") || (token.Is("IN") && !(*this)[at + 1].Is("("))) return true;
  }
  return false;
}

Piece Tokens::Cut(size_t from, size_t to) const {
  Piece piece;
  for (size_t at = from; at < std::min(to, size()); ++at) {
    const Item& item = items_[at];
    if (at > from) {
      const std::string_view before = items_[at - 1].token.text;
      piece.sql.append(before.data() + before.size(), item.token.text.data());
    }
    piece.sql += item.parameter != 0 ? "?" : item.token.text;
    if (item.parameter != 0) piece.parameters.push_back(item.parameter);
  }
  return piece;
}

}  // namespace sextant::shard

// Tokens: a statement that the router can cut into pieces and join again. Core.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "sql/request/types.h"
#include "sql/text/lexer.h"

namespace sextant::shard {

// SQL whose parameters are all written "?".
struct Piece {
  std::string sql;
  std::vector<int> parameters;  // their numbers in the statement that it was cut from

  Piece& operator+=(const Piece& more);
  Piece& operator+=(std::string_view text);
  // Appends the piece, with its share of that statement's values.
  void AppendTo(sql::Statement* statement, const sql::Row& values) const;
  sql::Statement With(const sql::Row& values) const;
};

// The text outlives the tokens. Blanks and final semicolons are left out.
class Tokens {
 public:
  using Words = std::initializer_list<std::string_view>;

  explicit Tokens(std::string_view sql);

  size_t size() const { return items_.size(); }
  // kEnd beyond the last.
  sql::Token operator[](size_t at) const { return at < size() ? items_[at].token : sql::Token(); }
  // As Token::FoldedName; empty if no name stands there.
  std::string NameAt(size_t at) const {
    return (*this)[at].CanBeName() ? (*this)[at].FoldedName() : "";
  }
  // The first of the words at or behind `from` that is not in parentheses; size() if there is none.
  size_t Find(Words words, size_t from = 0) const;
  // The first token that begins at or behind this place in the text.
  size_t IndexAt(const char* place) const;
  // In parentheses or not.
  size_t Count(Words words) const;
  // The parenthesis that closes the one at `open`.
  size_t Closing(size_t open) const;
  // Whether the tokens from `from` up to `to` could read a table.
  bool HasSubquery(size_t from, size_t to) const;
  Piece Cut(size_t from, size_t to) const;

  // By number, from 1 at index 0. Empty: it has no name.
  const std::vector<std::string>& parameter_names() const { return names_; }

 private:
  struct Item {
    sql::Token token;
    int depth = 0;      // a parenthesis has that of its surroundings
    int parameter = 0;  // its number
  };

  std::vector<Item> items_;
  std::vector<std::string> names_;
};

}  // namespace sextant::shard

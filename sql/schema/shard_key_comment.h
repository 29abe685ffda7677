// The comment in which a dump names a table's shard key. Core.
//
// MySQL's clients keep a comment with a version, and no server has this version. SQLite does not
// store a comment that precedes the table's name.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/str_replace.h"
#include "common/base/text.h"
#include "sql/schema/sql_reader.h"
#include "sql/text/lexer.h"

namespace sextant::schema {

inline constexpr std::string_view kShardKeyOpening = "/*!99999 SHARD KEY(";

// A name must not end the comment, or begin another.
inline std::string ShardKeyComment(std::string_view column) {
  return Text(kShardKeyOpening, absl::StrReplaceAll(Quoted(column), {{"%", "%25"}, {"*", "%2A"}}),
              ") */");
}

// The column that such a comment names. `blanks` has only comments and white space.
inline std::optional<std::string> ShardKeyIn(std::string_view blanks) {
  const size_t at = blanks.find(kShardKeyOpening);
  if (at == std::string_view::npos) return std::nullopt;
  const sql::Token name = sql::Lexer(blanks.substr(at + kShardKeyOpening.size())).Next();
  return absl::StrReplaceAll(Unquoted(name), {{"%25", "%"}, {"%2A", "*"}});
}

}  // namespace sextant::schema

// See assignments.h.
#include "shards/router/assignments.h"

#include <algorithm>
#include <string>

#include "common/base/text.h"
#include "sql/shard/slot.h"

namespace sextant::shard {
namespace {

int ColumnAt(const Tokens& tokens, size_t at, const Table& table) {
  return tokens[at].CanBeName() ? table.Find(tokens[at].FoldedName()) : -1;
}

// Of `column = value`, from `at` up to `end`.
std::optional<Piece> Assignment(const Tokens& tokens, size_t at, size_t end, const Table& table) {
  const int column = ColumnAt(tokens, at, table);
  if (column < 0) return std::nullopt;
  if (column != table.key && column != table.rowid_column) return tokens.Cut(at, end);
  const bool counts =
      ColumnAt(tokens, at + 2, table) == column && tokens[at + 3].IsAnyOf({"+", "-"});
  if (counts || tokens[at + 2].Is("NULL")) return std::nullopt;
  const std::string name = table.Quoted(column);
  Piece piece{
      Text(name, " = sextant_shard_same_", column == table.key ? "key(" : "id(", name, ", ")};
  return (piece += tokens.Cut(at + 2, end)) +=
         (column == table.key ? CollationArgument(table.key_collation) : "") + ")";
}

}  // namespace

std::optional<Piece> KeepingKeys(const Tokens& tokens, size_t from, size_t to, const Table& table) {
  Piece text;
  for (size_t set = tokens.Find({"SET"}, from); set < to; set = tokens.Find({"SET"}, from)) {
    text += tokens.Cut(from, set + 1);
    from = std::min(tokens.Find({"FROM", "WHERE", "ON", "RETURNING"}, set), to);
    if (from < to && tokens[from].Is("FROM")) return std::nullopt;
    for (size_t at = set + 1; at < from;) {
      const size_t end = std::min(tokens.Find({","}, at), from);
      const std::optional<Piece> assignment = Assignment(tokens, at, end, table);
      if (!assignment.has_value()) return std::nullopt;
      ((text += " ") += *assignment) += end < from ? "," : " ";
      at = end + 1;
    }
  }
  return text += tokens.Cut(from, to);
}

}  // namespace sextant::shard

// See table_copy.h.
#include "shards/router/table_copy.h"

#include <sqlite3.h>

#include <algorithm>
#include <string_view>

#include "shards/router/tokens.h"

namespace sextant::shard {
namespace {

// MySQL's query is translated to WITH mysql_rows(...) AS (query) SELECT ... FROM mysql_rows WHERE
// TRUE, which converts each value to the type of its column. Empty: it is no such text.
std::string_view QueryBeforeConversion(const Tokens& tokens) {
  if (!tokens[0].Is("WITH") || !tokens[1].Is("MYSQL_ROWS")) return {};
  const size_t open = tokens.Find({"AS"}) + 1;
  if (tokens.Cut(tokens.Find({"FROM"}), tokens.size()).sql != "FROM mysql_rows WHERE TRUE")
    return {};
  return {tokens[open].text.data() + 1, tokens[tokens.Closing(open)].text.data()};
}

// Of SELECT ... FROM table [[AS] alias] [WHERE ...] [ORDER BY ...]; null for any other query.
const Table* OnlyTableOf(const Schema& schema, const Tokens& query) {
  if (!query[0].Is("SELECT") || query[1].Is("DISTINCT") || query.HasSubquery(1, query.size()) ||
      query.Count({"OVER", "WINDOW", "GROUP", "LIMIT", "UNION", "EXCEPT", "INTERSECT"}) > 0) {
    return nullptr;
  }
  size_t name = query.Find({"FROM"}) + 1;
  if (query[name + 1].Is(".")) name += 2;
  const size_t end = query.Find({"WHERE", "ORDER"}, name);
  return end <= name + (query[name + 1].Is("AS") ? 3 : 2) ? schema.Find(query.NameAt(name))
                                                          : nullptr;
}

bool MayAggregate(LocalDb& plain, const std::string& query) {
  const auto programs = plain.List(query);
  return !programs.ok() || std::ranges::any_of((*programs)[0], [](const Instruction& in) {
    return in.opcode == "AggFinal" || in.opcode == "Count";
  });
}

// For each column of the target, the column of `from` that it gets unchanged, or -1.
std::vector<int> OriginsOf(LocalDb& plain, const std::string& query, const Table& from,
                           const Table& target, const std::vector<std::string>& columns) {
  std::vector<int> origins(target.columns.size(), -1);
  const auto prepared = plain.Prepare(query);
  // MySQL's query may have values for generated columns, which the translation leaves out.
  if (!prepared.ok() || sqlite3_column_count(prepared->get()) != std::ssize(columns))
    return origins;
  for (int i = 0; i < std::ssize(columns); ++i) {
    const char* const origin = sqlite3_column_origin_name(prepared->get(), i);
    const int column = target.Find(columns[i]);
    if (origin != nullptr && column >= 0) origins[column] = from.Find(origin);
  }
  return origins;
}

std::vector<int> HeirsOf(const Table& from, const Table& target,
                         const std::vector<std::string>& columns, const std::vector<int>& origins) {
  std::vector<int> heirs(from.columns.size(), -1);
  for (const std::string& name : columns) {
    if (const int namesake = from.Find(name); namesake >= 0) heirs[namesake] = target.Find(name);
  }
  for (int column = 0; column < std::ssize(origins); ++column) {
    if (origins[column] < 0) continue;
    int& heir = heirs[origins[column]];
    if (heir < 0 || origins[heir] != origins[column]) heir = column;
  }
  return heirs;
}

// No affinity changes a slot, but MySQL's conversions may.
bool KeepsSlot(const Column& from, const Column& to, bool is_converted) {
  const bool are_integers =
      from.affinity == sql::Affinity::kInteger && to.affinity == sql::Affinity::kInteger;
  return from.collation == to.collation && (!is_converted || are_integers || from.type == to.type);
}

}  // namespace

std::optional<TableCopy> FindTableCopy(const Schema& schema, LocalDb& plain,
                                       const std::string& source, const Table& target,
                                       const std::vector<std::string>& columns) {
  const std::string_view inner = QueryBeforeConversion(Tokens(source));
  const std::string_view text = inner.empty() ? source : inner;
  const Tokens query(text);
  const Table* const from = OnlyTableOf(schema, query);
  if (from == nullptr || !from->is_sharded() || MayAggregate(plain, source)) return std::nullopt;
  const std::vector<int> origins = OriginsOf(plain, std::string(text), *from, target, columns);
  TableCopy copy{.from = from,
                 .has_filter = query.Find({"WHERE"}) < query.size(),
                 .heirs = HeirsOf(*from, target, columns, origins)};
  const bool keeps_ids =
      !target.has_id_beside_key() ||
      (from->rowid_column >= 0 && origins[target.rowid_column] == from->rowid_column);
  copy.stays_on_shard =
      target.is_sharded() && origins[target.key] == from->key && keeps_ids &&
      KeepsSlot(from->columns[from->key], target.columns[target.key], !inner.empty());
  return copy;
}

}  // namespace sextant::shard

// See aggregate.h.
#include "shards/router/aggregate.h"

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/str_join.h"
#include "common/base/text.h"

namespace sextant::shard {
namespace {

constexpr char kPartials[] = "temp.sextant_partials";

// What the shards compute, and the definitions of the columns that receive it.
struct Partials {
  std::vector<Piece> calls;
  std::vector<std::string> definitions;

  std::string Add(std::string_view function, const Piece& arguments, std::string_view collation) {
    (calls.emplace_back() += function) += arguments;
    const std::string column = Text("`#", calls.size(), "`");
    definitions.push_back(Text(column, " COLLATE ", collation));
    return column;
  }
};

// Those of MySQL's dialect each have a function for a part, and one that merges parts.
bool HasOwnParts(const sql::Token& name) {
  return name.IsAnyOf({"MYSQL_SUM", "MYSQL_AVG", "MYSQL_VAR_POP", "MYSQL_VAR_SAMP",
                       "MYSQL_STDDEV_POP", "MYSQL_STDDEV_SAMP"});
}

bool NamesMergeable(const sql::Token& name) {
  return name.IsAnyOf({"COUNT", "SUM", "TOTAL", "AVG", "MIN", "MAX"}) || HasOwnParts(name);
}

// Of the call whose name is at `at`. min and max of several arguments are no aggregates.
bool IsMergeable(const Tokens& tokens, size_t at) {
  if (!NamesMergeable(tokens[at]) || !tokens[at + 1].Is("(")) return false;
  const size_t end = tokens.Closing(at + 1);
  for (size_t inner = at + 2; inner < end; ++inner) {
    if (tokens[inner].Is("(")) inner = tokens.Closing(inner);
    if (tokens[inner].Is(",")) return false;
  }
  return true;
}

// The expression that merges the shards' results for that call; empty: there is none.
std::string Merge(const Table& table, const Tokens& tokens, size_t at, Partials* partials) {
  const size_t end = tokens.Closing(at + 1);
  // Such a collation would reach the expression around the call.
  for (size_t inner = at; inner < end; ++inner) {
    if (tokens[inner].Is("COLLATE")) return "";
  }
  const Piece arguments = tokens.Cut(at + 1, end + 1);
  const std::string name = tokens[at].FoldedName();
  if (HasOwnParts(tokens[at]))
    return Text(name, "_merge(", partials->Add(name + "_part", arguments, "binary"), ")");
  if (name == "avg") {
    const std::string total = partials->Add("total", arguments, "binary");
    return Text("(total(", total, ") / sum(", partials->Add("count", arguments, "binary"), "))");
  }
  if (name == "count")
    return Text("coalesce(sum(", partials->Add(name, arguments, "binary"), "), 0)");
  if (name == "sum" || name == "total")
    return Text(name, "(", partials->Add(name, arguments, "binary"), ")");
  // Only a column's collation is known.
  const bool is_name = (end == at + 3 || (end == at + 5 && tokens[at + 3].Is("."))) &&
                       tokens[end - 1].kind != sql::Token::kString;
  const int column = is_name ? table.Find(tokens[end - 1].FoldedName()) : -1;
  if (column < 0) return "";
  return Text(name, "(", partials->Add(name, arguments, table.columns[column].collation), ")");
}

bool AppendMerged(const Table& table, const Tokens& tokens, size_t from, size_t to,
                  Partials* partials, Piece* rest) {
  for (size_t at = from; at < to; ++at) {
    if (tokens[at].Is("*") && tokens[at - 1].IsAnyOf({"SELECT", "ALL", ",", "."})) return false;
    if (!IsMergeable(tokens, at)) continue;
    const std::string merged = Merge(table, tokens, at, partials);
    if (merged.empty()) return false;
    (*rest += tokens.Cut(from, at)) += Text(" ", merged, " ");
    at = tokens.Closing(at + 1);
    from = at + 1;
  }
  *rest += tokens.Cut(from, to);
  return true;
}

// The calls that were cut out are the only aggregates, and nothing is drawn by chance.
bool HasOnlyPlainFunctions(LocalDb& plain, const Tokens& tokens, const Uses& uses) {
  for (size_t at = 0; at < tokens.size(); ++at) {
    if (tokens[at].kind == sql::Token::kQuotedName && tokens[at + 1].Is("(")) return false;
  }
  const auto others = plain.Query("SELECT name FROM pragma_function_list WHERE type <> 's'");
  const auto is_used = [&](const sql::Row& row) {
    const std::string name = sql::ToText(row[0]);
    return uses.functions.contains(name) && !NamesMergeable(sql::Lexer(name).Next());
  };
  return others.ok() && std::ranges::none_of(*others, is_used) && !uses.has_chance() &&
         uses.Calls({"mysql_last_insert_id"}) == nullptr;
}

std::string CreatePartials(const Table& table, const std::set<int>& columns,
                           const Partials& partials) {
  std::string sql = Text("CREATE TABLE ", kPartials, "(");
  for (const int column : columns) sql += DefinitionOf(table.columns[column]) + ", ";
  return Text(sql, absl::StrJoin(partials.definitions, ", "), ")");
}

// The columns of the table that the rest reads.
std::optional<std::set<int>> ColumnsOfRest(LocalDb& plain, const Table& table,
                                           const Partials& partials, const Piece& rest) {
  std::set<int> columns;
  for (int column = 0; column < std::ssize(table.columns); ++column) columns.insert(column);
  Uses uses;
  const bool compiles = plain.Run(CreatePartials(table, columns, partials)).ok() &&
                        plain.Prepare(rest.sql, &uses).ok();
  if (!plain.Run(kDropPartials).ok() || !compiles) return std::nullopt;
  columns.clear();
  for (const Uses::Access& access : uses.accesses) {
    const int column = table.Find(access.column);
    if (column >= 0) columns.insert(column);
    if (column < 0 && !access.column.starts_with('#')) return std::nullopt;
  }
  return columns;
}

// An alias of the query's results is unknown there, and in double quotes would pass for a string.
bool CompilesAlone(LocalDb& plain, const std::string& sql) {
  int was_on = 0;
  sqlite3_db_config(plain.db(), SQLITE_DBCONFIG_DQS_DML, -1, &was_on);
  sqlite3_db_config(plain.db(), SQLITE_DBCONFIG_DQS_DML, 0, nullptr);
  const bool compiles = plain.Prepare(sql).ok();
  sqlite3_db_config(plain.db(), SQLITE_DBCONFIG_DQS_DML, was_on, nullptr);
  return compiles;
}

// Values that only compare equal, such as 1 and 1.0, must stay apart.
void WriteShardQuery(const std::set<int>& columns, const Partials& partials, Aggregate* split) {
  split->select += "SELECT ";
  for (const int column : columns) {
    const std::string name = split->table->Quoted(column);
    split->select += name + ", ";
    split->group_by += Text(split->group_by.empty() ? " GROUP BY " : ", ", name,
                            " COLLATE BINARY, typeof(", name, ")");
  }
  split->group_by += " HAVING count(*) > 0";
  for (const Piece& call : partials.calls) {
    (split->select += &call == partials.calls.data() ? "" : ", ") += call;
  }
}

}  // namespace

std::optional<Aggregate> SplitAggregate(const Schema& schema, LocalDb& plain, const Tokens& tokens,
                                        const Uses& uses) {
  const size_t from = tokens.Find({"FROM"});
  const size_t end = tokens.Find({"GROUP", "HAVING", "ORDER", "LIMIT"}, from);
  const size_t where = std::min(tokens.Find({"WHERE"}, from), end);
  const size_t names = where - from - 1;  // table [[AS] alias]
  const bool is_simple = tokens[0].Is("SELECT") && !tokens.HasSubquery(1, tokens.size()) &&
                         from < tokens.size() &&
                         tokens.Count({"OVER", "DISTINCT", "FILTER", "WINDOW", "VALUES"}) == 0 &&
                         (names == 1 || names == 2 || (names == 3 && tokens[from + 2].Is("AS")));
  Aggregate split{.table = is_simple ? schema.Find(tokens[from + 1].FoldedName()) : nullptr};
  if (split.table == nullptr || !split.table->is_sharded()) return std::nullopt;
  Partials partials;
  if (!AppendMerged(*split.table, tokens, 0, from, &partials, &split.rest)) return std::nullopt;
  split.rest += Text(" FROM ", kPartials, " AS ", tokens[where - 1].text, " ");
  if (!AppendMerged(*split.table, tokens, end, tokens.size(), &partials, &split.rest) ||
      partials.calls.empty() || !HasOnlyPlainFunctions(plain, tokens, uses)) {
    return std::nullopt;
  }
  const auto columns = ColumnsOfRest(plain, *split.table, partials, split.rest);
  if (!columns.has_value()) return std::nullopt;
  WriteShardQuery(*columns, partials, &split);
  (split.select += " ") += tokens.Cut(from, where);
  ((split.where += " WHERE (") += where < end ? tokens.Cut(where + 1, end) : Piece{"1"}) += ")";
  split.create = CreatePartials(*split.table, *columns, partials);
  split.insert = Text("INSERT INTO ", kPartials, " VALUES(",
                      Placeholders(columns->size() + partials.calls.size()), ")");
  if (!CompilesAlone(plain, split.select.sql + split.where.sql + split.group_by))
    return std::nullopt;
  return split;
}

}  // namespace sextant::shard

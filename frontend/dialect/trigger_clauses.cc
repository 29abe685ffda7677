// See trigger_clauses.h.
#include "frontend/dialect/trigger_clauses.h"

#include <algorithm>
#include <map>
#include <variant>
#include <vector>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "frontend/dialect/data_statements.h"
#include "frontend/dialect/parser.h"
#include "frontend/dialect/printer.h"
#include "frontend/dialect/sql_writer.h"
#include "sql/schema/table.h"

namespace sextant::mysql {
namespace {

constexpr std::string_view kSafeguardBegin = "/*safeguard*/", kSafeguardEnd = "/*end*/";

std::string Safeguard(std::string_view sql) { return Text(kSafeguardBegin, sql, kSafeguardEnd); }

// SQLite takes no database before the table that a trigger changes.
void UnqualifyTarget(Tree* tree) {
  const auto unqualify = [](Source& table) {
    if (EqualsIgnoringCase(table.database, "main")) table.database = {};
  };
  if (auto* const insert = std::get_if<Insert>(tree)) unqualify(insert->table);
  if (auto* const update = std::get_if<Update>(tree))
    std::ranges::for_each(update->sources, unqualify);
  if (auto* const deletion = std::get_if<Delete>(tree))
    std::ranges::for_each(deletion->sources, unqualify);
}

// The SQL of each value by its column, in a translated REPLACE of one row.
std::map<std::string, std::string_view> ValuesByColumn(std::string_view sql,
                                                       const TableInfo& table) {
  schema::SqlReader in(sql);
  while (!in.AtEnd() && !in.Is("(") && !in.Is("VALUES")) in.Take();
  std::vector<std::string> names;
  for (const ColumnInfo& column : table.columns) {
    if (!column.is_generated) names.push_back(column.name);
  }
  if (in.Is("(")) names = in.Names();
  in.Expect("VALUES (");
  std::map<std::string, std::string_view> values;
  for (const std::string& name : names) {
    const char* const begin = in.Mark();
    while (!in.AtEnd() && !in.Is(",") && !in.Is(")"))
      in.Is("(") ? in.Parenthesized() : in.Take().text;
    values.emplace(schema::Lower(name), in.Since(begin));
    in.Accept(",");
  }
  return values;
}

bool IsRepeatable(std::string_view value) {
  constexpr std::string_view kVarying[] = {"rand", "uuid", "changes", "last_insert"};
  for (schema::SqlReader in(value); !in.AtEnd();) {
    const std::string word = schema::Lower(in.Take().text);
    const auto is_in_word = [&](std::string_view part) {
      return word.find(part) != std::string::npos;
    };
    if (in.Is("(") && std::ranges::any_of(kVarying, is_in_word)) return false;
  }
  return !value.empty();
}

// Each INSERT adds no row. It fails if its key is gone, because the DELETE would then be wrong.
std::string DeleteConflicts(std::string_view replace, const TableInfo& table) {
  auto values = ValuesByColumn(replace, table);
  const std::string name = QuoteName(table.name);
  std::string sql;
  for (const UniqueKey& key : table.unique_keys) {
    std::vector<std::string> matches;
    for (const std::string& column : key.columns) {
      const std::string_view value = values[schema::Lower(column)];
      if (IsRepeatable(value)) matches.push_back(Text(QuoteName(column), " = +(", value, ")"));
    }
    if (!key.is_plain || matches.size() < key.columns.size()) continue;
    sql +=
        Text("INSERT INTO ", name, " (", QuoteName(key.columns[0]),
             ") SELECT NULL WHERE FALSE ON CONFLICT ", schema::NamesSql(key.columns),
             " DO NOTHING; DELETE FROM ", name, " WHERE ", absl::StrJoin(matches, " AND "), "; ");
  }
  return sql;
}

std::string KeptReplace(const Insert& insert, const std::string& sql, const TableInfo& table,
                        bool* is_kept) {
  // A subquery could read the row that is replaced.
  *is_kept = insert.rows.size() == 1 && !schema::HasName(sql, "SELECT");
  const std::string error = Text("a trigger's REPLACE INTO ", table.name,
                                 " cannot store its row: leave IGNORE out of the statement");
  const std::string check = Text("SELECT RAISE(ABORT, ", QuoteText(error), ") WHERE changes() < ",
                                 insert.rows.size(), "; ");
  return Text(*is_kept ? Safeguard(DeleteConflicts(sql, table)) : "", sql, "; ",
              insert.rows.empty() ? "" : Safeguard(check));
}

std::string KeptIgnore(const Insert& insert, const std::string& sql, bool* is_kept) {
  // Behind a FROM clause, SQLite would take the ON for a join's.
  *is_kept = !insert.rows.empty() || sql.ends_with(" WHERE TRUE") ||
             (insert.select.has_value() && insert.select->cores.back().where.has_value());
  return Text(sql, *is_kept ? Safeguard(" ON CONFLICT DO NOTHING") : "", "; ");
}

std::string WithoutThose(std::string_view sql, bool only_keys) {
  std::string plain;
  bool is_inside = false;
  sql::Lexer lexer(sql);
  for (sql::Token token = lexer.NextRaw(); token.kind != sql::Token::kEnd;
       token = lexer.NextRaw()) {
    is_inside |=
        token.text == kSafeguardBegin && (!only_keys || lexer.rest().starts_with(" ON CONFLICT ("));
    if (!is_inside) plain += token.text;
    is_inside &= token.text != kSafeguardEnd;
  }
  return plain;
}

}  // namespace

std::string TriggerStepSql(Cursor& cursor, Schema* schema, std::string* warning) {
  // A router cannot prove that the safeguards stay on one shard. This stops a tool that needs them.
  const bool has_shards = schema != nullptr && schema->has_shards();
  if (has_shards && cursor.Is("DELETE IGNORE"))
    cursor.Refuse("DELETE IGNORE in a trigger with shards", "leave out IGNORE");
  SqlWriter out(cursor, schema, /*is_definition=*/true);
  Tree tree = ParseDataStatement(cursor);
  UnqualifyTarget(&tree);
  const auto* const insert = std::get_if<Insert>(&tree);
  // The tree of a long INSERT is freed while it is printed.
  const bool has_clause = insert != nullptr && !insert->has_more_rows && insert->upserts.empty() &&
                          (insert->replaces || insert->modifier == "IGNORE");
  const DataStatement statement = PrintDataStatement(cursor, tree, schema, &out);
  std::string sql = out.TakeSql();
  if (const size_t at = statement.targets_begin, size = statement.targets_end - at;
      at > 0 && cursor.ok())
    sql.replace(at, size, has_shards ? "" : Safeguard(sql.substr(at, size)));
  std::string step = sql + "; ";
  if (!cursor.ok() || schema == nullptr || !has_clause) return step;
  const TableInfo* const table = schema->Find(insert->table.name);
  // A view or a virtual table has no name there, and no keys.
  bool is_kept = table != nullptr && table->name.empty();
  if (table != nullptr && !is_kept && !has_shards) {
    step = insert->replaces ? KeptReplace(*insert, sql, *table, &is_kept)
                            : KeptIgnore(*insert, sql, &is_kept);
  }
  if (!is_kept) {
    *warning = Text(
        "a statement with IGNORE, REPLACE or ON DUPLICATE KEY UPDATE overrides how this trigger "
        "treats duplicates in ",
        insert->table.name);
  }
  return step;
}

std::string WithoutSafeguards(std::string_view sql) {
  return WithoutThose(sql, /*only_keys=*/false);
}

std::string WithoutUpsertKeys(std::string_view sql) {
  return WithoutThose(sql, /*only_keys=*/true);
}

}  // namespace sextant::mysql

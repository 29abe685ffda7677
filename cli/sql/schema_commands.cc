// .tables, .indexes, .schema, .fullschema and .databases: what is in the database.
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "cli/sql/completion.h"
#include "cli/sql/dot_commands.h"
#include "cli/sql/internal_tables.h"
#include "cli/sql/schema_text.h"
#include "cli/sql/shell.h"
#include "cli/sql/value_text.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

// In LIKE, "_" would match any character, and so hide a user's table sqlite3_log.
constexpr char kNotSqlites[] = " AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'";

// Whether a row of sqlite_schema is left out because it belongs to an internal table. Says so.
bool LeaveOut(Shell* shell, const v1::SqlValue& tbl_name, const v1::SqlValue& type,
              const v1::SqlValue& sql) {
  const std::optional<std::string> note = NoteOnInternalTable(PlainText(tbl_name), PlainText(sql));
  if (note && PlainText(type) == "table") shell->Warn(*note);
  return note.has_value();
}

absl::StatusOr<std::vector<std::string>> DatabaseNames(Shell* shell) {
  std::vector<std::string> names;
  RETURN_IF_ERROR(shell->runner().Query(
      "SELECT name FROM pragma_database_list ORDER BY seq", {},
      [&](const v1::Row& row) { names.push_back(PlainText(row.values(0))); }));
  return names;
}

// SQLite takes "temp" for a keyword, and needs no quotes for it here.
std::string SchemaName(const std::string& name) { return name == "temp" ? name : QuotedName(name); }

// `query` of every database, with $DB for its name, $SCHEMA for that as a string, and $PREFIX for
// what stands before its tables.
absl::StatusOr<std::string> OfAllDatabases(Shell* shell, const std::string& query) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, DatabaseNames(shell));
  std::vector<std::string> queries;
  for (const std::string& name : names) {
    const std::string quoted = SchemaName(name);
    const std::string prefix = QuotedText(name == "main" ? "" : quoted + ".");
    queries.push_back(absl::StrReplaceAll(
        query, {{"$DB", quoted}, {"$SCHEMA", QuotedText(name)}, {"$PREFIX", prefix}}));
  }
  return absl::StrJoin(queries, " UNION ALL ");
}

absl::Status ListNames(Shell* shell, const std::string& query, const std::string& pattern) {
  ASSIGN_OR_RETURN(const std::string sql, OfAllDatabases(shell, query));
  std::vector<std::string> names;
  RETURN_IF_ERROR(
      shell->runner().Query(Text(sql, " ORDER BY 1"), {pattern}, [&](const v1::Row& row) {
        if (LeaveOut(shell, row.values(1), row.values(2), row.values(3))) return;
        names.push_back(PlainText(row.values(0)));
      }));
  PrintInColumns(names, &shell->out());
  return absl::OkStatus();
}

struct SchemaOptions {
  bool is_indented = false;
  bool has_system_tables = true;
  bool is_commented = true;  // with the columns of views
  std::string pattern = "%";
};

absl::StatusOr<SchemaOptions> ParseSchemaOptions(const Words& words) {
  SchemaOptions options;
  bool has_pattern = false;
  for (size_t i = 1; i < words.size(); ++i) {
    const std::string name = words[i].substr(0, 2) == "--" ? words[i].substr(1) : words[i];
    if (name == "-indent") {
      options.is_indented = true;
    } else if (name == "-nosys") {
      options.has_system_tables = options.is_commented = false;
    } else if (name[0] == '-' || std::exchange(has_pattern, true)) {
      return absl::InvalidArgumentError("usage: .schema ?--indent? ?--nosys? ?PATTERN?");
    } else {
      options.pattern = words[i];
    }
  }
  return options;
}

// A view's or a virtual table's columns: v(a,b).
absl::StatusOr<std::string> ColumnsOf(Shell* shell, const std::string& schema,
                                      const std::string& name) {
  std::vector<std::string> columns;
  RETURN_IF_ERROR(shell->runner().Query(
      "SELECT name FROM pragma_table_info(?1, ?2)", {name, schema},
      [&](const v1::Row& row) { columns.push_back(QuotedName(PlainText(row.values(0)))); }));
  if (columns.empty()) return std::string();
  return Text(schema == "main" ? "" : SchemaName(schema) + ".", QuotedName(name), "(",
              absl::StrJoin(columns, ","), ")");
}

struct SchemaEntry {
  std::string schema, type, name, sql;
};

void PrintEntry(Shell* shell, const SchemaEntry& entry, const SchemaOptions& options) {
  std::string sql = CreateText(entry.sql);
  const bool is_virtual = absl::StartsWithIgnoreCase(sql, "create virtual");
  if (entry.schema != "main" && !is_virtual) {  // CREATE TABLE aux.t
    const size_t at = sql.find(' ', absl::StartsWithIgnoreCase(sql, "create unique") ? 14 : 7);
    if (at != std::string::npos) sql.insert(at + 1, SchemaName(entry.schema) + ".");
  }
  if (options.is_indented) sql = Indented(sql);
  if (options.is_commented && (entry.type == "view" || is_virtual)) {
    // A view whose tables are gone has none.
    const auto columns = ColumnsOf(shell, entry.schema, entry.name);
    if (columns.ok() && !columns->empty()) sql += Text("\n/* ", *columns, " */");
  }
  shell->out() << sql << ";\n";
}

absl::Status PrintSchema(Shell* shell, const SchemaOptions& options) {
  const std::string query = Text(
      "SELECT $SCHEMA, type, name, sql, tbl_name FROM $DB.sqlite_schema WHERE sql IS NOT NULL AND "
      "(tbl_name LIKE ?1 OR name LIKE ?1 OR $PREFIX || tbl_name LIKE ?1)",
      options.has_system_tables ? "" : kNotSqlites);
  ASSIGN_OR_RETURN(const std::string sql, OfAllDatabases(shell, query));
  std::vector<SchemaEntry> entries;
  RETURN_IF_ERROR(shell->runner().Query(sql, {options.pattern}, [&](const v1::Row& row) {
    if (LeaveOut(shell, row.values(4), row.values(1), row.values(3))) return;
    entries.push_back({PlainText(row.values(0)), PlainText(row.values(1)), PlainText(row.values(2)),
                       PlainText(row.values(3))});
  }));
  for (const SchemaEntry& entry : entries) PrintEntry(shell, entry, options);
  return absl::OkStatus();
}

}  // namespace

absl::Status ShowTables(Shell* shell, const Words& words) {
  return ListNames(shell,
                   Text("SELECT $PREFIX || name, tbl_name, type, sql FROM $DB.sqlite_schema "
                        "WHERE type IN ('table','view') AND name LIKE ?1",
                        kNotSqlites),
                   words.size() > 1 ? words[1] : "%");
}

absl::Status ShowIndexes(Shell* shell, const Words& words) {
  return ListNames(shell,
                   "SELECT $PREFIX || name, tbl_name, type, sql FROM $DB.sqlite_schema "
                   "WHERE type = 'index' AND tbl_name LIKE ?1",
                   words.size() > 1 ? words[1] : "%");
}

absl::Status ShowSchema(Shell* shell, const Words& words) {
  ASSIGN_OR_RETURN(const SchemaOptions options, ParseSchemaOptions(words));
  return PrintSchema(shell, options);
}

absl::Status ShowFullSchema(Shell* shell, const Words& words) {
  ASSIGN_OR_RETURN(SchemaOptions options, ParseSchemaOptions(words));
  options.has_system_tables = options.is_commented = false;
  RETURN_IF_ERROR(PrintSchema(shell, options));
  std::vector<std::string> tables;
  RETURN_IF_ERROR(shell->runner().Query(
      "SELECT name FROM sqlite_schema WHERE name IN ('sqlite_stat1','sqlite_stat4') ORDER BY 1", {},
      [&](const v1::Row& row) { tables.push_back(PlainText(row.values(0))); }));
  if (tables.empty()) {
    shell->out() << "/* No STAT tables available */\n";
    return absl::OkStatus();
  }
  shell->out() << "ANALYZE sqlite_schema;\n";
  for (const std::string& table : tables) {
    RETURN_IF_ERROR(
        shell->runner().Query(Text("SELECT * FROM ", table), {}, [&](const v1::Row& row) {
          shell->out() << "INSERT INTO " << table << " " << ValuesText(row) << ";\n";
        }));
  }
  shell->out() << "ANALYZE sqlite_schema;\n";
  return absl::OkStatus();
}

absl::Status ShowDatabases(Shell* shell, const Words&) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, DatabaseNames(shell));
  for (const std::string& name : names) shell->out() << name << ": \"\" r/w\n";
  return absl::OkStatus();
}

}  // namespace sextant::cli

// See dump_writer.h.
#include "cli/sql/dump_writer.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "cli/sql/internal_tables.h"
#include "cli/sql/value_text.h"
#include "common/auth/user_table.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/schema/shard_key_comment.h"
#include "sql/shard/own_tables.h"
#include "sql/text/table_dialect.h"
#include "sql/text/virtual_table.h"

namespace sextant::cli {
namespace {

// Whether `name` is like one of the patterns in the JSON array ?1, or there are none.
constexpr char kNameIsWanted[] =
    "(?1 = '[]' OR EXISTS (SELECT 1 FROM json_each(?1) WHERE name LIKE value ESCAPE '\\'))";

bool IsVirtual(const std::string& sql) {
  return absl::StartsWithIgnoreCase(sql, "create virtual table");
}

bool IsContentless(const std::string& create) { return sql::ModuleOption(create, "CONTENT") == ""; }

std::string DumpedDefinition(const std::string& create, const std::string& shard_key) {
  const std::string head = "CREATE TABLE ";
  if (!create.starts_with(head)) return create;
  const bool is_quoted = create[head.size()] == '\'' || create[head.size()] == '"';
  return Text(head, shard_key.empty() ? "" : schema::ShardKeyComment(shard_key) + " ",
              is_quoted ? "IF NOT EXISTS " : "", create.substr(head.size()));
}

}  // namespace

// Both queries take time for every table of the database, so neither may run once for each table.
absl::Status DumpWriter::ReadSchema(const std::vector<std::string>& patterns) {
  const auto quote = [](std::string* out, const std::string& text) { *out += JsonString(text); };
  const std::string wanted = Text("[", absl::StrJoin(patterns, ",", quote), "]");
  RETURN_IF_ERROR(query_(Text("SELECT name, tbl_name, type, sql, ", kNameIsWanted,
                              " FROM main.sqlite_schema WHERE sql IS NOT NULL "
                              "ORDER BY tbl_name = 'sqlite_sequence', rowid"),
                         {wanted}, [&](const v1::Row& row) {
                           schema_.push_back({PlainText(row.values(0)), PlainText(row.values(1)),
                                              PlainText(row.values(2)), PlainText(row.values(3)),
                                              row.values(4).integer() != 0});
                         }));
  std::map<std::string, Entry*> tables;
  for (Entry& entry : schema_) {
    if (entry.type == "table") tables[absl::AsciiStrToLower(entry.name)] = &entry;
  }
  has_shards_ = std::ranges::any_of(
      schema_, [](const Entry& entry) { return entry.sql == shard::kDecisionsDefinition; });
  if (std::ranges::count(schema_, shard::kKeysDefinition, &Entry::sql) > 0) {
    RETURN_IF_ERROR(query_("SELECT table_name, column_name FROM main.sextant_shard_keys", {},
                           [&](const v1::Row& row) {
                             const auto table = tables.find(PlainText(row.values(0)));
                             if (table != tables.end())
                               table->second->shard_key = PlainText(row.values(1));
                           }));
  }
  const auto take_table = [&](const v1::Row& row) {
    const std::string schema = PlainText(row.values(0)), name = PlainText(row.values(1));
    if (schema != "main") {
      return options_.warn(Text("Note: ", schema, ".", name, " is left out. It is not in main"));
    }
    const std::string key = absl::AsciiStrToLower(name);
    const auto table = tables.find(key);
    if (table == tables.end()) return;
    table->second->has_rowid = row.values(3).integer() == 0;
    const size_t cut = key.rfind('_');
    const auto owner = tables.find(key.substr(0, cut));
    if (PlainText(row.values(2)) != "shadow" || owner == tables.end()) return;
    if (!sql::ShadowSuffixes(owner->second->sql).contains(key.substr(cut + 1))) return;
    table->second->owner = owner->second;
    owner->second->shadows[key.substr(cut + 1)] = table->second;
  };
  return query_(Text("SELECT schema, name, type, wr FROM pragma_table_list WHERE schema = 'main' "
                     "OR substr(name, 1, 7) <> 'sqlite_' AND type <> 'shadow' AND ",
                     kNameIsWanted),
                {wanted}, take_table);
}

absl::Status DumpWriter::WriteDatabase(const std::vector<std::string>& patterns) {
  RETURN_IF_ERROR(ReadSchema(patterns));
  std::vector<const Entry*> others;
  for (const Entry& entry : schema_) {
    if (!entry.is_wanted) continue;
    if (const std::optional<std::string> note = NoteOnInternalTable(entry.table, entry.sql)) {
      options_.warn(*note);
      continue;
    }
    if (auth::IsReservedName(entry.name) && entry.owner == nullptr) {
      options_.warn(Text("Warning: the name ", entry.name,
                         " is reserved, so `sextant sql` cannot create it from this copy. Rename "
                         "it (ALTER TABLE ... RENAME TO ...) and repeat the command"));
    }
    if (entry.type == "table") {
      RETURN_IF_ERROR(WriteTable(entry));
    } else {
      others.push_back(&entry);
    }
  }
  WriteRebuilds();
  for (const Entry* other : others) write_(other->sql);
  if (is_schema_writable_) write_("PRAGMA writable_schema=OFF");
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> DumpWriter::WriteVirtualTables() {
  RETURN_IF_ERROR(ReadSchema({}));
  std::vector<std::string> contentless;
  for (const Entry& entry : schema_) {
    if (!IsVirtual(entry.sql)) continue;
    RETURN_IF_ERROR(WriteVirtualTable(entry));
    if (IsContentless(entry.sql)) contentless.push_back(entry.name);
  }
  WriteRebuilds();
  return contentless;
}

absl::Status DumpWriter::WriteTable(const Entry& table) {
  has_sequences_ |= absl::StrContains(absl::AsciiStrToLower(table.sql), "autoincrement");
  if (IsVirtual(table.sql)) {
    return IsContentless(table.sql) ? WriteContentlessTable(table) : WriteVirtualTable(table);
  }
  if (table.owner == nullptr) return WriteOrdinaryTable(table);
  if (!table.owner->is_wanted) {
    options_.warn(Text("Note: ", table.name, " is left out. It is a part of the virtual table ",
                       table.owner->name));
  }
  return absl::OkStatus();
}

absl::Status DumpWriter::WriteOrdinaryTable(const Entry& table) {
  const bool is_sqlites = absl::StartsWith(table.name, "sqlite_");
  if (is_sqlites && has_shards_) {
    options_.warn(Text("Note: ", table.name, " is left out. Each shard has its own"));
    return absl::OkStatus();
  }
  if (table.name == "sqlite_sequence") {
    // Without them, what used it is gone or is no part of the dump.
    if (!has_sequences_) return absl::OkStatus();
    write_("DELETE FROM sqlite_sequence");
  } else if (absl::StartsWith(table.name, "sqlite_stat")) {
    write_("ANALYZE sqlite_schema");
  } else if (is_sqlites) {
    options_.warn(Text("Note: ", table.name, " is left out. Its name is reserved by SQLite"));
    return absl::OkStatus();
  } else {
    // Without a mark, a table of an earlier release would be loaded as one of SQLite's dialect.
    write_(
        DumpedDefinition(sql::WithDialect(table.sql, sql::DialectOf(table.sql)), table.shard_key));
  }
  std::vector<std::string> columns, key_types;
  std::set<std::string> taken;
  std::string key;
  RETURN_IF_ERROR(query_("SELECT name, upper(type), pk, hidden FROM pragma_table_xinfo(?1, 'main')",
                         {table.name}, [&](const v1::Row& row) {
                           const std::string name = PlainText(row.values(0));
                           taken.insert(absl::AsciiStrToLower(name));
                           if (row.values(2).integer() > 0) {
                             key_types.push_back(PlainText(row.values(1)));
                             key = QuotedName(name);
                           }
                           const bool is_generated = row.values(3).integer() != 0;
                           if (!is_generated) columns.push_back(QuotedName(name));
                         }));
  const std::string list = absl::StrJoin(columns, ","), into = QuotedName(table.name);
  const bool is_rowid_a_column = key_types.size() == 1 && key_types[0] == "INTEGER";
  // Shards have no common rowids, and take given ids only in rising order.
  if (has_shards_)
    return WriteRows(list, is_rowid_a_column ? Text(into, " ORDER BY ", key) : into, into);
  if (options_.keeps_rowids && table.has_rowid && !is_rowid_a_column && !is_sqlites) {
    for (const char* rowid : {"rowid", "_rowid_", "oid"}) {
      if (taken.contains(rowid)) continue;
      return WriteRows(Text(rowid, ",", list), into, Text(into, "(", rowid, ",", list, ")"));
    }
  }
  return WriteRows(list, into, into);
}

absl::Status DumpWriter::WriteContentlessTable(const Entry& table) {
  if (!std::exchange(is_schema_writable_, true)) write_("PRAGMA writable_schema=ON");
  write_(Text("INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table',",
              QuotedText(table.name), ",", QuotedText(table.name), ",0,", QuotedText(table.sql),
              ")"));
  for (const auto& [suffix, shadow] : table.shadows) RETURN_IF_ERROR(WriteOrdinaryTable(*shadow));
  return absl::OkStatus();
}

// The schema is named, because a temporary table of the same name would take precedence.
absl::Status DumpWriter::WriteRows(const std::string& columns, const std::string& from,
                                   const std::string& into) {
  return query_(Text("SELECT ", columns, " FROM main.", from), {}, [&](const v1::Row& row) {
    write_(Text("INSERT INTO ", into, " ", ValuesText(row, options_.keeps_newlines)));
  });
}

absl::Status DumpWriter::WriteVirtualTable(const Entry& table) {
  write_(table.sql);
  const auto has = [&](const char* suffix) { return table.shadows.contains(suffix); };
  const std::string name = QuotedName(table.name);
  if (has("config")) {  // of FTS5; what is set before the rows counts for them
    RETURN_IF_ERROR(WriteRows("k, v", QuotedName(table.name + "_config") + " WHERE k <> 'version'",
                              Text(name, "(", name, ",rank)")));
  }
  if (!has("content") && !has("node")) {
    const bool is_index = has("idx") || has("segdir");  // FTS5, FTS4
    if (is_index && !IsContentless(table.sql)) rebuilds_.push_back(name);
    return absl::OkStatus();
  }
  std::string columns = has("content") ? "rowid" : "";
  RETURN_IF_ERROR(
      query_("SELECT name FROM pragma_table_xinfo(?1, 'main') WHERE hidden = 0 "
             "OR name NOT IN (?1, 'rank', 'docid', '__langid')",
             {table.name}, [&](const v1::Row& row) {
               columns += (columns.empty() ? "" : ",") + QuotedName(PlainText(row.values(0)));
             }));
  return WriteRows(columns, name, Text(name, "(", columns, ")"));
}

void DumpWriter::WriteRebuilds() {
  for (const std::string& table : rebuilds_) {
    write_(Text("INSERT INTO ", table, "(", table, ") VALUES('rebuild')"));
  }
}

}  // namespace sextant::cli

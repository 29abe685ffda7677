// See database_translator.h.
#include "frontend/dialect/database_translator.h"

#include <atomic>
#include <set>
#include <utility>

#include "absl/hash/hash.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/dialect/parser.h"
#include "frontend/dialect/printer.h"
#include "sql/collation/names.h"
#include "sql/schema/mysql_form.h"
#include "sql/schema/sql_reader.h"
#include "sql/schema/table.h"

namespace sextant::mysql {
namespace {

constexpr int kMaxNestedViews = 16;

std::atomic<uint64_t> translation_count{0};

UniqueKey KeyOf(const schema::Table& table, const schema::Index& index) {
  UniqueKey key{.name = index.name, .is_plain = index.is_in_table || index.tail.empty()};
  for (const schema::KeyPart& part : index.parts) {
    const schema::Column* const column = table.Find(part.column);
    if (column == nullptr || part.prefix > 0) {
      return {.name = index.name, .sqlite_name = Text("index '", index.stored_name, "'")};
    }
    key.sqlite_name += Text(key.columns.empty() ? "" : ", ", table.name, ".", column->name);
    key.columns.push_back(column->name);
    key.is_plain &= part.collation.empty();
  }
  return key;
}

// MySQL tries the primary key, then the keys without NULL, and among equals those without a prefix.
int RankOf(const schema::Table& table, const schema::Index& key) {
  int rank = key.is_primary() ? 0 : 4;
  for (const schema::KeyPart& part : key.parts) {
    const schema::Column* const column = table.Find(part.column);
    if (!key.is_primary() && (column == nullptr || !column->is_not_null)) rank |= 2;
    if (part.prefix > 0) rank |= 1;
  }
  return rank;
}

std::vector<std::string> UpsertTargetsOf(const schema::Table& table) {
  std::multimap<int, const schema::Index*> keys;
  for (const schema::Index& index : table.indexes) {
    if (index.is_unique) keys.emplace(RankOf(table, index), &index);
  }
  std::vector<std::string> targets;
  std::set<std::set<std::string>> seen;
  for (const auto& [rank, key] : keys) {
    std::set<std::string> parts;
    for (schema::KeyPart part : key->parts) {
      part.column = schema::Lower(part.column);
      part.expression.mysql = part.collation = "";
      part.is_descending = false;
      parts.insert(schema::PartSql(part, /*is_unique=*/true));
    }
    // With two clauses for one index, SQLite before 3.45.2 can damage it.
    if (!seen.insert(parts).second) continue;
    const bool is_partial = !key->is_in_table && !key->tail.empty();
    targets.push_back(Text("(", absl::StrJoin(parts, ", "), is_partial ? ") " + key->tail : ")"));
  }
  // The last key needs no name, and SQLite tries the rowid first by itself.
  if (!targets.empty()) targets.pop_back();
  if (targets.size() == 1 && table.RowidColumn() != nullptr) targets.clear();
  return targets;
}

TableInfo InfoOf(const schema::Table& table, bool knows_indexes) {
  TableInfo info{
      .name = table.name, .has_rowid = table.has_rowid, .upsert_targets = UpsertTargetsOf(table)};
  std::string expressions;
  std::set<std::string> unique, references, indexed, leading;
  bool may_have_partial_index = !knows_indexes;
  for (const schema::Index& index : table.indexes) {
    may_have_partial_index |= !index.is_in_table && !index.tail.empty();
    for (const schema::KeyPart& part : index.parts) {
      indexed.insert(Upper(part.column));
      if (part.column.empty()) expressions += part.expression.sql + "\n";
    }
    if (!index.is_in_table) expressions += index.tail + "\n";
    if (!index.parts.empty()) leading.insert(Upper(index.parts[0].column));
    if (!index.is_unique) continue;
    const UniqueKey& key = info.unique_keys.emplace_back(KeyOf(table, index));
    unique.insert(key.columns.begin(), key.columns.end());
  }
  for (const schema::ForeignKey& key : table.foreign_keys) {
    for (const std::string& column : key.columns) references.insert(Upper(column));
  }
  const bool has_expressions = expressions.find("mysql_") != std::string::npos;
  const schema::Column* const rowid = table.RowidColumn();
  for (const schema::Column& column : table.columns) {
    info.columns.push_back(
        {.name = column.name,
         .type = column.type.Text(),
         .default_sql = column.default_value.sql,
         .on_update_sql = column.on_update_sql,
         .collation = sql::CollationOfSqlite(column.collation),
         .is_indexed = indexed.contains(Upper(column.name)),
         .leads_index = leading.contains(Upper(column.name)),
         .is_rowid = &column == rowid,
         .is_generated = !column.generated.sql.empty(),
         .is_not_null = column.is_not_null,
         .is_unique = unique.contains(column.name),
         .is_reference = references.contains(Upper(column.name)),
         .takes_parameters = !may_have_partial_index,
         .is_required = column.is_required(),
         .is_in_indexed_expression = has_expressions && schema::HasName(expressions, column.name)});
  }
  return info;
}

std::string TextAt(sqlite3_stmt* stmt, int column) {
  const auto* const text = reinterpret_cast<const char*>(sqlite3_column_text(stmt, column));
  return text != nullptr ? text : "";
}

}  // namespace

DatabaseTranslator::Statement DatabaseTranslator::Prepare(const std::string& sql) {
  sqlite3_stmt* stmt = nullptr;
  const int code = sqlite3_prepare_v2(db_, sql.c_str(), -1, &stmt, nullptr);
  // What is wrong with a view is reported when the statement itself is compiled.
  if (code != SQLITE_OK && code != SQLITE_ERROR && code != SQLITE_AUTH) sqlite_code_ = code;
  return Statement(stmt);
}

void DatabaseTranslator::Forget() {
  tables_.clear();
  translations_.Clear();
}

uint64_t DatabaseTranslator::translations() { return translation_count; }

// The schema's version would not do, because that of a change that is rolled back is used again.
size_t DatabaseTranslator::HashSchema() {
  size_t hash = 0;
  const Statement objects = Prepare("SELECT sql FROM main.sqlite_schema");
  if (objects == nullptr) {
    sqlite_code_ = sqlite3_extended_errcode(db_);
    return hash;
  }
  while (sqlite3_step(objects.get()) == SQLITE_ROW)
    hash = absl::Hash<std::pair<size_t, std::string>>()({hash, TextAt(objects.get(), 0)});
  sqlite_code_ = sqlite3_reset(objects.get());
  return hash;
}

bool DatabaseTranslator::CheckSchema(const State& state) {
  const bool is_new = probe_ == nullptr;
  if (is_new) probe_ = Prepare("SELECT 1 FROM main.sqlite_schema LIMIT 0");
  if (probe_ == nullptr) {
    sqlite_code_ = sqlite3_extended_errcode(db_);
    return false;
  }
  sqlite3_step(probe_.get());
  sqlite_code_ = sqlite3_reset(probe_.get());
  if (sqlite3_stmt_status(probe_.get(), SQLITE_STMTSTATUS_REPREPARE, 1) > 0 || is_new) {
    const size_t hash = sqlite_code_ == SQLITE_OK ? HashSchema() : 0;
    const bool is_same = std::exchange(schema_hash_, hash) == hash && sqlite_code_ == SQLITE_OK;
    if (!is_same || state.may_have_temporary_tables || state_.may_have_temporary_tables) {
      has_schema_changed_ = true;
      Forget();
    }
  }
  if (sqlite_code_ != SQLITE_OK) return false;
  if (std::exchange(state_, state).has_mysql_semantics != state.has_mysql_semantics) Forget();
  return true;
}

const TableInfo* DatabaseTranslator::FindCurrent(std::string_view name, const State& state) {
  const TableInfo* const table = CheckSchema(state) ? Find(name) : nullptr;
  if (sqlite_code_ == SQLITE_OK) return table;
  Forget();
  return nullptr;
}

absl::StatusOr<Translation> DatabaseTranslator::Translate(const sql::MysqlMode& mode,
                                                          const State& state) {
  if (!CheckSchema(state)) return Translation();
  if (Translation known = translations_.Find(mode); known.typed != nullptr) return known;
  ++translation_count;
  absl::StatusOr<TypedSql> typed = TranslateWithSchema(mode, *this);
  if (sqlite_code_ != SQLITE_OK) {
    Forget();
    return Translation();
  }
  RETURN_IF_ERROR(typed.status());
  return translations_.Keep(mode, std::make_shared<const TypedSql>(*std::move(typed)));
}

Translation DatabaseTranslator::Find(const sql::MysqlMode& mode, const State& state) const {
  const bool is_current = state.schema_version.has_value() &&
                          state.schema_version == state_.schema_version &&
                          state.has_mysql_semantics == state_.has_mysql_semantics;
  return is_current ? translations_.Find(mode) : Translation();
}

void DatabaseTranslator::Explain(const TypedSql& typed, const KeyValues& key_values,
                                 sql::Error* error) {
  const auto table = tables_.find(Upper(typed.written.name));
  if (table == tables_.end() || !has_mysql_semantics()) return;
  ExplainConstraint(table->second, typed.written, key_values, error);
}

absl::Status DatabaseTranslator::CheckNames(const std::string& query) {
  if (Prepare(query) != nullptr) return absl::OkStatus();
  const std::string_view why = sqlite3_errmsg(db_);
  if (why.starts_with("no such table")) return schema::NumberedError(1146, why);
  return why.starts_with("no such column") ? schema::NumberedError(1054, why) : absl::OkStatus();
}

// Names of no table are not kept, for a client can make up any number of them.
const TableInfo* DatabaseTranslator::Find(std::string_view name) {
  std::string key = Upper(name);
  if (const auto known = tables_.find(key); known != tables_.end()) return &known->second;
  std::optional<TableInfo> table = sqlite_code_ == SQLITE_OK ? Load(name) : std::nullopt;
  if (table.has_value() && state_.identities != nullptr) {
    const auto identity = state_.identities->find(schema::Lower(name));
    if (identity != state_.identities->end()) table->identity = identity->second;
  }
  return table.has_value() ? &(tables_[std::move(key)] = *std::move(table)) : nullptr;
}

std::optional<TableInfo> DatabaseTranslator::Load(std::string_view name) {
  for (const std::string_view database : {"temp", "main"}) {
    if (database == "temp" && !state_.may_have_temporary_tables) continue;
    const Statement query = Prepare(Text(
        "SELECT type, name, sql FROM ", database,
        ".sqlite_schema WHERE type <> 'trigger' AND sql NOTNULL AND tbl_name = ", QuoteText(name),
        " COLLATE NOCASE"));
    if (query == nullptr) continue;
    schema::Database own;  // the table and its indexes
    while (sqlite3_step(query.get()) == SQLITE_ROW) {
      own.objects.push_back({TextAt(query.get(), 0), TextAt(query.get(), 1), std::string(name),
                             TextAt(query.get(), 2)});
    }
    if (const int code = sqlite3_reset(query.get()); code != SQLITE_OK) sqlite_code_ = code;
    const schema::Object* const object = own.Find(name);
    if (object == nullptr) continue;
    absl::StatusOr<schema::Table> table = own.Load(*object);
    const bool knows_indexes = table.ok();
    if (!knows_indexes) table = schema::ReadTable(object->sql);
    if (table.ok()) return InfoOf(*table, knows_indexes);
    std::optional<TableInfo> other = DescribeView(name);
    if (other.has_value() && object->type == "view") TypeExpressions(*object, &*other);
    return other;
  }
  return std::nullopt;
}

// SQLite knows the types only of those columns of a view that are columns of a table.
void DatabaseTranslator::TypeExpressions(const schema::Object& view, TableInfo* info) {
  info->is_view = true;
  if (nested_views_ == kMaxNestedViews) return;
  const std::string body = schema::ShownBody(view);
  Cursor cursor(body);
  if (cursor.Is("(")) cursor.ExpectNames();
  cursor.Expect("AS");
  const Select select = ParseSelect(cursor);
  if (!cursor.ok()) return;
  ++nested_views_;
  // An earlier release has left the order of a star's columns to SQLite.
  const TypedColumns columns = Typer(cursor, this, Typer::Stars::kNone).Resolve(select);
  --nested_views_;
  if (!cursor.ok() || columns.size() != info->columns.size()) return;
  for (size_t i = 0; i < columns.size(); ++i) {
    ColumnInfo& column = info->columns[i];
    column.is_computed = columns[i].info == nullptr;
    column.type = column.is_computed ? DeclaredType(columns[i].type, has_mysql_semantics())
                                     : columns[i].info->type;
    column.collation =
        CollationOf(columns[i].type,
                    has_mysql_semantics() ? sql::Collation::kGeneral : sql::Collation::kBinary);
    column.is_indexed = !column.is_computed && columns[i].info->is_indexed;
  }
}

// Also a virtual table.
std::optional<TableInfo> DatabaseTranslator::DescribeView(std::string_view name) {
  const Statement all = Prepare(Text("SELECT * FROM ", QuoteName(name)));
  if (all == nullptr) return std::nullopt;
  TableInfo view{.has_rowid = false};
  for (int i = 0; i < sqlite3_column_count(all.get()); ++i) {
    const char* const column = sqlite3_column_name(all.get(), i);
    const char* const declared = sqlite3_column_decltype(all.get(), i);
    view.columns.push_back(
        {.name = column != nullptr ? column : "",
         .type = declared != nullptr ? schema::ParseColumnType(declared).Text() : ""});
  }
  return view;
}

}  // namespace sextant::mysql

// See change.h.
#include "sql/schema/change.h"

#include "absl/strings/str_replace.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/collation/names.h"
#include "sql/schema/alter.h"
#include "sql/schema/asked_way.h"
#include "sql/schema/collisions.h"
#include "sql/schema/declare.h"
#include "sql/schema/enum_use.h"
#include "sql/schema/fills.h"
#include "sql/schema/fit.h"
#include "sql/schema/renaming.h"
#include "sql/text/sqlite_message.h"
#include "sql/text/statement_text.h"
#include "sql/text/table_dialect.h"

namespace sextant::schema {
namespace {

// [main.]name or [temp.]name
Object ReadPath(SqlReader& in) {
  Object object{.name = in.Name()};
  if (!in.Accept(".")) return object;
  object.is_temporary = IsSameName(object.name, "temp");
  if (!object.is_temporary && !IsSameName(object.name, "main")) {
    in.Fail(NumberedError(1049, Text("Unknown database '", object.name, "'")));
  }
  object.name = in.Name();
  return object;
}

absl::StatusOr<const Object*> ReadExisting(SqlReader& in, const Database& database) {
  const bool is_in_main = in.Peek(1).Is(".") && in.Peek().Unquoted().Is("MAIN");
  const Object named = ReadPath(in);
  RETURN_IF_ERROR(in.status());
  for (const Object& object : database.objects) {
    if (is_in_main && object.type == "table" && IsSameName(object.Path(), named.Path()))
      return &object;
  }
  return database.FindTable(named.name);
}

absl::Status Finish(SqlReader& in) {
  if (!in.AtEnd()) in.FailExpected("the end of the statement");
  return in.status();
}

absl::Status AlreadyExists(std::string_view name) {
  return NumberedError(1050, Text("Table '", name, "' already exists"));
}

absl::Status ReadRenamings(SqlReader& in, sql::SchemaEdits* edits) {
  do {
    const std::string from = ReadPath(in).name;
    in.Expect("TO");
    edits->push_back({from, "", ReadPath(in).name});
  } while (in.Accept(","));
  return Finish(in);
}

// `doomed`: tables that go as well.
absl::Status CheckNoChildren(const Database& database, const Object& parent,
                             const std::vector<Object>& doomed, int number, std::string_view verb) {
  if (!database.checks_foreign_keys || parent.is_temporary) return absl::OkStatus();
  for (const auto& [child, key] : database.ReferencesTo(parent.name)) {
    if (FindNamed(doomed, child) != doomed.end()) continue;
    return NumberedError(
        number, Text("Cannot ", verb, " table '", parent.name,
                     "' referenced by a foreign key constraint '", key.name, "' on table '", child,
                     "': drop that constraint first, or SET foreign_key_checks = 0"));
  }
  return absl::OkStatus();
}

absl::Status CheckParentsExist(const Database& database, const Table& table) {
  if (!database.has_mysql_semantics || !database.checks_foreign_keys) return absl::OkStatus();
  for (const ForeignKey& key : table.foreign_keys) {
    if (!key.is_new || IsSameName(key.parent, table.name) || database.Find(key.parent) != nullptr)
      continue;
    return NumberedError(1824, Text("Failed to open the referenced table '", key.parent, "'"));
  }
  return absl::OkStatus();
}

// A small table gets the plain form, which every release and every SQLite reads alike.
bool SparesRows(const Object& object, const Circumstances& circumstances) {
  return circumstances.is_large == true && circumstances.may_redefine && !circumstances.is_shard &&
         sql::DialectOf(object.sql) == sql::Dialect::kMysql;
}

bool HasUnicode(const std::string& collation) {
  return sql::IsUnicode(sql::CollationOfSqlite(collation));
}

// Stores the table as earlier releases do.
void UseNoCase(Table* table, std::string* warning) {
  for (Column& column : table->columns) {
    if (!HasUnicode(column.collation)) continue;
    column.collation = "NOCASE";
    *warning =
        "the table has the collation utf8mb4_nocase_ci, which knows only ASCII letters. Run "
        "`sextant database set mysql_semantics=on` again for MySQL's collations";
  }
  for (Index& index : table->indexes) {
    for (KeyPart& part : index.parts) {
      if (part.prefix > 0 && HasUnicode(part.collation)) part.collation = "NOCASE";
    }
  }
}

}  // namespace

std::optional<Change> Change::Of(const sql::Statement& statement) {
  if (statement.mysql.has_value() && statement.mysql->is_definition)
    return Change(statement.sql, /*is_mysql=*/true);
  SqlReader in(statement.sql);
  if (!in.Accept("ALTER TABLE")) return std::nullopt;
  ReadPath(in);
  if (!in.Is("ALTER")) return std::nullopt;
  std::string_view rest = statement.sql;
  const std::string_view text = sql::TakeStatement(&rest);
  if (!sql::IsBlankSql(rest)) return std::nullopt;
  return Change(std::string(text), /*is_mysql=*/false);
}

std::string Change::AlteredTable() const {
  SqlReader in(text_);
  if (in.Accept("ALTER TABLE") || in.Accept("RENAME TABLE")) return ReadPath(in).name;
  if (in.AcceptAny({"CREATE INDEX", "CREATE UNIQUE INDEX", "DROP INDEX"}).empty()) return "";
  while (!in.AtEnd() && !in.Accept("ON")) in.Take();
  return ReadPath(in).name;
}

absl::StatusOr<Steps> Change::Next(const Database& database) {
  SqlReader in(text_);
  Steps steps;
  is_done_ = true;
  RETURN_IF_ERROR(Plan(in, database, &steps));
  for (const sql::SchemaEdit& edit : edits_) {
    if (!database.has_mysql_semantics || !is_mysql_ || edit == sql::Altered(edit.table)) continue;
    if (!edit.new_name.empty()) RETURN_IF_ERROR(CheckMysqlName(edit.new_name));
  }
  return steps;
}

void Change::Explain(sql::Error* error) const {
  if (!is_mysql_) error->mysql_number = 0;
  if (is_mysql_ && sql::IsNotNullFailure(error->message)) {
    error->mysql_number = 1138;
    error->message.insert(0, "Invalid use of NULL value: ");
  }
  absl::StrReplaceAll({{Text(kSparePrefix), ""}}, &error->message);
}

absl::Status Change::Plan(SqlReader& in, const Database& database, Steps* steps) {
  if (in.Accept("CREATE TABLE")) return Create(in, database, /*is_temporary=*/false, steps);
  if (in.Accept("CREATE TEMPORARY TABLE"))
    return Create(in, database, /*is_temporary=*/true, steps);
  if (in.Accept("CREATE INDEX")) return AddIndex(in, database, /*is_unique=*/false, steps);
  if (in.Accept("CREATE UNIQUE INDEX")) return AddIndex(in, database, /*is_unique=*/true, steps);
  if (in.Accept("ALTER TABLE")) {
    return is_mysql_ ? Alter(in, database, steps) : AlterColumn(in, database, steps);
  }
  if (in.Accept("RENAME TABLE")) {
    RETURN_IF_ERROR(ReadRenamings(in, &edits_));
    ASSIGN_OR_RETURN(warning_, RenameTables(database, edits_, steps));
    return absl::OkStatus();
  }
  if (in.Accept("DROP INDEX")) return DropIndex(in, database, steps);
  if (in.Accept("DROP TABLE")) return Drop(in, database, "table", steps);
  if (in.Accept("DROP TEMPORARY TABLE")) return Drop(in, database, "temporary", steps);
  if (in.Accept("DROP VIEW")) return Drop(in, database, "view", steps);
  if (in.Accept("TRUNCATE")) return Truncate(in, database, steps);
  in.Expect("CREATE OR REPLACE VIEW");
  const std::string_view view = in.rest();
  *steps = {"DROP VIEW IF EXISTS " + ReadPath(in).Path(), Text("CREATE VIEW", view)};
  return in.status();
}

absl::Status Change::Create(SqlReader& in, const Database& database, bool is_temporary,
                            Steps* steps) {
  const bool is_optional = in.Accept("IF NOT EXISTS");
  Object object = ReadPath(in);
  object.is_temporary |= is_temporary;
  Table table;
  if (const std::string_view like = in.AcceptAny({"LIKE", "( LIKE"}); !like.empty()) {
    ASSIGN_OR_RETURN(const Object* const model, ReadExisting(in, database));
    ASSIGN_OR_RETURN(table, database.Load(*model));
    if (like != "LIKE") in.Expect(")");
    table = WithoutFills(std::move(table));
    table.foreign_keys.clear();
    for (Check& check : table.checks) check.name.clear();
    for (Index& index : table.indexes) index.stored_name.clear();
  } else {
    ReadDefinitions(in, &table);
    if (database.has_mysql_semantics) in.Fail(CheckEnumUse({}, table));
  }
  const std::string_view query = in.Accept("AS") ? in.rest() : "";
  if (query.empty()) RETURN_IF_ERROR(Finish(in));
  const bool exists = std::ranges::any_of(database.objects, [&](const Object& other) {
    return (other.type == "table" || other.type == "view") &&
           IsSameName(other.Path(), object.Path());
  });
  if (exists) return is_optional ? absl::OkStatus() : AlreadyExists(object.name);
  table.name = object.name;
  if (table.collation.empty() && database.has_binary_collation) table.collation = "utf8mb4_bin";
  if (database.has_mysql_semantics) RETURN_IF_ERROR(CheckMysqlName(table.name));
  ASSIGN_OR_RETURN(warning_, Declare(&table, database.has_mysql_semantics));
  if (keeps_no_case_) UseNoCase(&table, &warning_);
  RETURN_IF_ERROR(CheckParentsExist(database, table));
  CreateTable(database, object, std::move(table), steps);
  if (!query.empty()) steps->push_back(Text("INSERT INTO ", object.Path(), " ", query));
  return absl::OkStatus();
}

Method Change::Choose(const Database& database, const Object& object, const Table& before,
                      Table* after) const {
  const bool spares_rows = SparesRows(object, circumstances_);
  *after = WithoutFills(std::move(*after));
  Table kept =
      WithFills(database, before, *after, spares_rows ? Fills::kAlsoNew : Fills::kExisting);
  for (Index& index : kept.indexes) {
    if (spares_rows && index.stored_name.empty()) index.stored_name = index.former_stored_name;
  }
  Method method = ChooseMethod(object, before, kept, circumstances_);
  if (method.kind != Method::kRebuild) *after = std::move(kept);
  return method;
}

absl::Status Change::Apply(const Database& database, const Object& object, const Table& before,
                           Table after, Steps* steps) {
  if (SparesRows(object, circumstances_)) UnwrapAddedDefaults(&after);
  ASSIGN_OR_RETURN(warning_, Declare(&after, database.has_mysql_semantics));
  if (keeps_no_case_ && std::ranges::none_of(before.columns, HasUnicode, &Column::collation)) {
    UseNoCase(&after, &warning_);
  }
  RETURN_IF_ERROR(CheckParentsExist(database, after));
  RETURN_IF_ERROR(CheckChildren(database, before, after));
  if (database.has_mysql_semantics) RETURN_IF_ERROR(CheckEnumUse(before, after));
  const Method method = Choose(database, object, before, &after);
  if (!method.is_instant() && !object.is_temporary && !circumstances_.is_large.has_value()) {
    table_to_measure_ = object.name;
    is_done_ = false;
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::string ignored,
                   JudgeAskedWay(way_, method, circumstances_.is_large == true));
  if (!ignored.empty()) warning_ += Text(warning_.empty() ? "" : "; ", ignored);
  if (method.kind == Method::kScanFirst) {
    ScanForMissingValues(database, object, before, method.new_defaults, steps);
    is_done_ = false;
    return absl::OkStatus();
  }
  if (method.kind == Method::kRebuild && !object.is_temporary) rebuilt_table_ = object.name;
  CheckCollisions(object, before, after, steps);
  edits_.push_back(sql::Altered(object.name));
  for (const Column& column : before.columns) {
    const Column* const kept = after.Find(column.name);
    if (kept != nullptr && !kept->is_added) continue;
    edits_.push_back({object.name, column.name, ""});
    rebuilt_table_.clear();  // The copy may be far smaller than the table.
  }
  ChangeTable(database, object, before, std::move(after), method.kind, steps);
  return absl::OkStatus();
}

absl::Status Change::Alter(SqlReader& in, const Database& database, Steps* steps) {
  ASSIGN_OR_RETURN(const Object* const object, ReadExisting(in, database));
  const std::string alter = "ALTER TABLE " + object->Path();
  const absl::StatusOr<Table> before = database.Load(*object);
  if (!before.ok()) {  // SQLite can rename a virtual table
    if (!in.AcceptAny({"DISABLE KEYS", "ENABLE KEYS"}).empty()) return Finish(in);
    steps->push_back(Text(alter, in.rest()));
    return in.Is("RENAME TO") ? absl::OkStatus() : before.status();
  }
  Alteration alteration = ReadAlteration(in, *before, is_renamed_);
  RETURN_IF_ERROR(Finish(in));
  keeps_no_case_ &= !alteration.converts;
  way_ = alteration.way;
  circumstances_.is_forced = alteration.forces;
  circumstances_.may_redefine &= way_.algorithm != "copy";
  if (!alteration.renamed_columns.empty()) {
    for (const auto& [from, to] : alteration.renamed_columns) {
      steps->push_back(Text(alter, " RENAME COLUMN ", Quoted(from), " TO ", Quoted(to)));
      edits_.push_back({object->name, from, to});
    }
    is_done_ = std::exchange(is_renamed_, true);
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(Apply(database, *object, *before, std::move(alteration.table), steps));
  const std::string& name = alteration.new_name;
  if (!is_done_ || name.empty() || name == object->name) return absl::OkStatus();
  RETURN_IF_ERROR(CheckNoViews(database, object->name));
  steps->push_back(Text(alter, " RENAME TO ", Quoted(name)));
  edits_.push_back({object->name, "", name});
  return database.Find(name) != nullptr ? AlreadyExists(name) : absl::OkStatus();
}

// As in libSQL, the new definition replaces the old one within the table's text.
absl::Status Change::AlterColumn(SqlReader& in, const Database& database, Steps* steps) {
  ASSIGN_OR_RETURN(const Object* const object, ReadExisting(in, database));
  in.Expect("ALTER");
  in.Accept("COLUMN");
  const std::string name = in.Name();
  in.Expect("TO");
  Table constraints;
  const Column column = ReadColumn(in, &constraints, /*is_stored=*/true);
  RETURN_IF_ERROR(Finish(in));
  ASSIGN_OR_RETURN(const Table before, database.Load(*object));
  const Column* const old = before.Find(is_renamed_ ? column.name : name);
  if (old == nullptr) return absl::InvalidArgumentError(Text("no such column: \"", name, "\""));
  if (!IsSameName(old->name, column.name)) {
    steps->push_back(Text("ALTER TABLE ", object->Path(), " RENAME COLUMN ", Quoted(name), " TO ",
                          Quoted(column.name)));
    edits_.push_back({object->name, name, column.name});
    is_done_ = std::exchange(is_renamed_, true);
    return absl::OkStatus();
  }
  std::string sql = object->sql;
  sql.replace(old->source.data() - object->sql.data(), old->source.size(), column.source);
  sql = sql::WithDialect(std::move(sql), sql::DialectOf(object->sql));
  ASSIGN_OR_RETURN(Table after, ReadTable(sql));
  for (const Index& index : before.indexes) {
    if (!index.is_in_table) after.indexes.push_back(index);
  }
  RETURN_IF_ERROR(CheckChildren(database, before, after));
  SqlReader definitions(sql);
  definitions.Expect("CREATE TABLE");
  definitions.Name();
  RebuildTable(database, *object, before, std::move(after), definitions.rest(), steps);
  if (!object->is_temporary) rebuilt_table_ = object->name;
  edits_.push_back(sql::Altered(object->name));
  return absl::OkStatus();
}

absl::Status Change::AddIndex(SqlReader& in, const Database& database, bool is_unique,
                              Steps* steps) {
  const bool is_optional = in.Accept("IF NOT EXISTS");
  Index index{.name = ReadPath(in).name, .is_unique = is_unique};
  if (in.Accept("USING")) in.Take();
  in.Expect("ON");
  ASSIGN_OR_RETURN(const Object* const object, ReadExisting(in, database));
  ReadKey(in, &index, &way_);
  RETURN_IF_ERROR(Finish(in));
  ASSIGN_OR_RETURN(const Table before, database.Load(*object));
  if (is_optional && FindNamed(before.indexes, index.name) != before.indexes.end()) {
    return absl::OkStatus();
  }
  // Where it can, it has the name by which SQLite's DROP INDEX and INDEXED BY look for it.
  if (database.Find(index.name) == nullptr) index.stored_name = index.name;
  Table after = before;
  after.indexes.push_back(std::move(index));
  return Apply(database, *object, before, std::move(after), steps);
}

absl::Status Change::DropIndex(SqlReader& in, const Database& database, Steps* steps) {
  const std::string_view condition = in.AcceptAny({"IF EXISTS"});
  const std::string name = ReadPath(in).name;
  in.Expect("ON");
  ASSIGN_OR_RETURN(const Object* const object, ReadExisting(in, database));
  const std::string alter = Text(object->Path(), " DROP INDEX ", condition, " ", Quoted(name),
                                 in.AtEnd() ? "" : ",", in.rest());
  SqlReader clauses(alter);
  return Alter(clauses, database, steps);
}

absl::Status Change::Drop(SqlReader& in, const Database& database, std::string_view type,
                          Steps* steps) {
  const bool is_optional = in.Accept("IF EXISTS");
  std::vector<Object> doomed;
  do {
    const std::string name = Unquoted(in.Peek(in.Peek(1).Is(".") ? 2 : 0));
    const Object* const object = ReadExisting(in, database).value_or(nullptr);
    if (object != nullptr && (type == "temporary" ? object->is_temporary : object->type == type)) {
      doomed.push_back(*object);
    } else if (!is_optional) {
      in.Fail(NumberedError(1051, Text("Unknown table 'main.", name, "'")));
    }
  } while (in.Accept(","));
  in.AcceptAny({"CASCADE", "RESTRICT"});
  RETURN_IF_ERROR(Finish(in));
  for (const Object& object : doomed) {
    RETURN_IF_ERROR(CheckNoChildren(database, object, doomed, 3730, "drop"));
    steps->push_back(Text(type == "view" ? "DROP VIEW " : "DROP TABLE ", object.Path()));
    if (type != "view" && !object.is_temporary) edits_.push_back({object.name, "", ""});
  }
  return absl::OkStatus();
}

absl::Status Change::Truncate(SqlReader& in, const Database& database, Steps* steps) {
  ASSIGN_OR_RETURN(const Object* const object, ReadExisting(in, database));
  RETURN_IF_ERROR(Finish(in));
  RETURN_IF_ERROR(CheckNoChildren(database, *object, {}, 1701, "truncate"));
  const Table table = database.Load(*object).value_or(Table());
  // MySQL's TRUNCATE fires no triggers.
  for (const Object& trigger : database.objects) {
    if (database.has_mysql_semantics && IsTriggerOf(trigger, *object)) {
      steps->push_back("DROP TRIGGER " + trigger.Path());
    }
  }
  steps->push_back("DELETE FROM " + object->Path());
  if (database.has_mysql_semantics) CreateTriggers(database, *object, steps);
  SetCounter(*object, table, 1, steps);
  return absl::OkStatus();
}

}  // namespace sextant::schema

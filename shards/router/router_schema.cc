// See catalog.h.
#include "shards/router/router_schema.h"

#include <algorithm>
#include <utility>

#include "common/auth/user_table.h"
#include "common/base/status.h"
#include "shards/router/failure.h"
#include "shards/router/rules.h"
#include "sql/shard/own_tables.h"

namespace sextant::shard {
namespace {

constexpr size_t kCacheBytes = 16 << 20, kMaxEntryBytes = 1 << 20;
constexpr size_t kEntryBytes = 1024;  // of a plan, without its texts

constexpr char kSelectObjects[] =
    "SELECT type, name, tbl_name, sql, coalesce(rootpage, 0), rowid FROM main.sqlite_schema "
    "WHERE sql NOT NULL ORDER BY rowid";
constexpr char kSelectFormerKeys[] = "SELECT * FROM main.sextant_shard_former_keys";

std::vector<SchemaObject> ObjectsOf(const std::vector<sql::Row>& rows) {
  std::vector<SchemaObject> objects;
  for (const sql::Row& row : rows) {
    SchemaObject object{sql::ToText(row[0]), sql::ToText(row[1]), sql::ToText(row[2]),
                        sql::ToText(row[3])};
    if (const auto* root = std::get_if<int64_t>(&row[4])) object.root_page = *root;
    if (const auto* rowid = std::get_if<int64_t>(&row[5])) object.rowid = *rowid;
    const bool is_of_sqlite =
        object.name.starts_with("sqlite_") && object.name != sql::kSettingsTable;
    if (!is_of_sqlite && !auth::IsReservedName(object.table)) objects.push_back(std::move(object));
  }
  return objects;
}

// The map and the settings may have no tables, so each reading shows what the next must ask for.
absl::Status ReadSchema(const RouterSchema::Ask& ask, Schema* schema) {
  bool asks_map = false;
  bool asks_settings = false;
  bool asks_former = false;
  while (true) {
    ASSIGN_OR_RETURN(const std::vector<sql::StatementResult> results,
                     ask({{kSelectObjects},
                          {asks_map ? kSelectMap : "SELECT 1 LIMIT 0"},
                          {asks_settings ? sql::kSelectSettingsOn : "SELECT 1 LIMIT 0"},
                          {asks_former ? kSelectFormerKeys : "SELECT 1 LIMIT 0"}}));
    schema->objects = ObjectsOf(results[0].rows);
    const bool has_map =
        std::ranges::count(schema->objects, kVersionDefinition, &SchemaObject::sql) > 0;
    const bool has_settings = schema->FindObject(sql::kSettingsTable) != nullptr;
    const bool has_former =
        std::ranges::count(schema->objects, kFormerKeysDefinition, &SchemaObject::sql) > 0;
    if (has_map == asks_map && has_settings == asks_settings && has_former == asks_former) {
      for (const sql::Row& row : results[3].rows)
        schema->former_keys[sql::ToText(row[0])] = sql::ToText(row[1]);
      for (const sql::Row& row : results[2].rows)
        sql::SwitchOn(sql::ToText(row[0]), &schema->settings);
      ASSIGN_OR_RETURN(schema->map, has_map ? ParseMap(results[1].rows) : ShardMap());
      return absl::OkStatus();
    }
    asks_map = has_map;
    asks_settings = has_settings;
    asks_former = has_former;
  }
}

// The prover follows a row by its shard key, and not by its rowid.
mysql::DatabaseTranslator::Identities IdentitiesOf(const Schema& schema) {
  mysql::DatabaseTranslator::Identities identities;
  for (const auto& [name, table] : schema.tables) {
    if (!table.is_sharded()) continue;
    std::vector<std::string>& identity = identities[name];
    for (const UniqueKey::Part& part : table.primary_key.parts) {
      const bool is_own = part.collation == table.columns[part.column].collation;
      identity.push_back(is_own ? table.Quoted(part.column) : table.Quoted(part));
    }
    if (!table.primary_key.Has(table.key)) identity.push_back(table.Quoted(table.key));
  }
  return identities;
}

}  // namespace

RouterSchema::RouterSchema()
    : plain_([this] { return OpenPlain(schema_); }),
      models_([this] { return Model::Open(schema_); }),
      gatherers_([this] { return Gatherer::Open(schema_); }),
      translators_([this]() -> absl::StatusOr<std::unique_ptr<Translating>> {
        ASSIGN_OR_RETURN(std::unique_ptr<LocalDb> plain, OpenPlain(schema_));
        return std::unique_ptr<Translating>(new Translating{std::move(plain)});
      }),
      plans_(kCacheBytes, kMaxEntryBytes),
      translations_(kCacheBytes, kMaxEntryBytes) {}

absl::StatusOr<std::shared_ptr<RouterSchema>> RouterSchema::Load(const Ask& ask) {
  std::shared_ptr<RouterSchema> catalog(new RouterSchema);
  RETURN_IF_ERROR(ReadSchema(ask, &catalog->schema_));
  ASSIGN_OR_RETURN(const auto plain, catalog->plain_.Take());
  RETURN_IF_ERROR(DescribeTables(*plain, &catalog->schema_));
  catalog->identities_ = IdentitiesOf(catalog->schema_);
  return catalog;
}

absl::StatusOr<std::shared_ptr<const Plan>> RouterSchema::PlanFor(const std::string& sql,
                                                                  const sql::StatementKind& kind) {
  if (auto known = FindPlan(sql)) return known;
  ASSIGN_OR_RETURN(const auto plain, plain_.Take());
  ASSIGN_OR_RETURN(const auto model, models_.Take());
  ASSIGN_OR_RETURN(Plan made, MakePlan(schema_, *plain, *model, sql,
                                       kind.is_classified ? kind : sql::Classify(sql)));
  made.computed_keys.calculators = &calculators_;
  auto plan = std::make_shared<const Plan>(std::move(made));
  plans_.Keep(sql, plan,
              kEntryBytes + 2 * sql.size() + plan->parameter_names.size() * sizeof(std::string));
  return plan;
}

mysql::DatabaseTranslator::State RouterSchema::TranslatorState() const {
  return {.has_mysql_semantics = schema_.settings.mysql_semantics,
          .may_have_temporary_tables = false,
          .identities = &identities_};
}

absl::StatusOr<mysql::Translation> RouterSchema::Translate(const sql::MysqlMode& mode) {
  if (mysql::Translation known = FindTranslation(mode); known.typed != nullptr) return known;
  ASSIGN_OR_RETURN(const auto translating, translators_.Take());
  mysql::DatabaseTranslator& translator = translating->translator;
  const auto translation = translator.Translate(mode, TranslatorState());
  if (!translation.ok()) return ToStatus(mysql::TranslationError(translation.status()));
  if (translation->typed == nullptr)
    return SqliteFailure(translator.sqlite_code(), sqlite3_errstr(translator.sqlite_code()));
  return translations_.Keep(mode, translation->typed);
}

// A translator knows the table only after it has translated the statement.
void RouterSchema::ExplainFailure(const sql::MysqlMode& mode, sql::Error* error) {
  const auto translating = translators_.Take();
  if (!translating.ok()) return;
  mysql::DatabaseTranslator& translator = (*translating)->translator;
  const auto made = translator.Translate(mode, TranslatorState());
  if (made.ok() && made->typed != nullptr) translator.Explain(*made->typed, {}, error);
}

absl::Status RouterSchema::CheckRules() {
  ASSIGN_OR_RETURN(const auto plain, plain_.Take());
  return shard::CheckRules(schema_, *plain);
}

std::shared_ptr<RouterSchema> SharedCatalog::newest() const {
  const std::lock_guard lock(mutex_);
  return newest_;
}

void SharedCatalog::Publish(std::shared_ptr<RouterSchema> catalog) {
  const std::lock_guard lock(mutex_);
  newest_.swap(catalog);
}

}  // namespace sextant::shard

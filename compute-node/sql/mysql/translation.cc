// See translation.h.
#include "compute-node/sql/mysql/translation.h"

#include <functional>
#include <utility>

#include "compute-node/sql/connection.h"
#include "compute-node/sql/mysql/catalog_tables.h"

namespace sextant::sql {

mysql::DatabaseTranslator::State TranslatorState(const Connection& connection) {
  const bool is_known = !connection.in_transaction() && !connection.has_other_schemas();
  return {.has_mysql_semantics = connection.settings().mysql_semantics,
          .may_have_temporary_tables = connection.has_other_schemas(),
          .schema_version = is_known ? connection.facts().schema_version : std::nullopt};
}

int IsTranslationCurrent(Connection& connection, const Statement& statement, bool* is_current) {
  *is_current = true;
  if (!statement.mysql.has_value() || statement.mysql->source.empty()) return SQLITE_OK;
  mysql::DatabaseTranslator& translator = connection.translator();
  const auto again = translator.Translate(*statement.mysql, TranslatorState(connection));
  if (again.ok() && again->typed == nullptr) return translator.sqlite_code();
  *is_current = again.ok() && again->IsAppliedTo(statement);
  return SQLITE_OK;
}

int StoredTranslations::ReadBefore(std::string_view table) {
  if (table.empty()) return SQLITE_OK;
  schema::Database before;
  if (const int rc = ReadDatabase(connection_, &before); rc != SQLITE_OK) return rc;
  retranslation_.emplace(before, table, std::bind_front(&StoredTranslations::Translate, this));
  return sqlite_code_;
}

int StoredTranslations::PlanAfter(schema::Steps* steps) {
  if (!retranslation_.has_value() || retranslation_->is_empty()) return SQLITE_OK;
  schema::Database after;
  if (const int rc = ReadDatabase(connection_, &after); rc != SQLITE_OK) return rc;
  *steps = retranslation_->StepsFor(std::move(after),
                                    std::bind_front(&StoredTranslations::Translate, this));
  return sqlite_code_;
}

std::optional<std::string> StoredTranslations::Translate(const std::string& source) {
  mysql::DatabaseTranslator& translator = connection_.translator();
  const auto translation = translator.Translate({.source = source}, TranslatorState(connection_));
  if (!translation.ok()) return std::nullopt;
  if (translation->typed != nullptr) return translation->typed->sql;
  sqlite_code_ = translator.sqlite_code();
  return std::nullopt;
}

}  // namespace sextant::sql

// The translation of MySQL's statements on a connection. It holds the types, defaults and checks of
// the columns, so it is good only for the schema that it was made with.
//
// Functions that return an int return a SQLite code, as in own_query.h.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "frontend/dialect/database_translator.h"
#include "frontend/dialect/retranslation.h"
#include "sql/request/types.h"
#include "sql/schema/steps.h"

namespace sextant::sql {

class Connection;

mysql::DatabaseTranslator::State TranslatorState(const Connection& connection);

// Whether the statement's source still translates to its SQL. True if it has no source.
int IsTranslationCurrent(Connection& connection, const Statement& statement, bool* is_current);

// Around a change of a table, under the write lock: renews the views and triggers that use it.
class StoredTranslations {
 public:
  explicit StoredTranslations(Connection* connection) : connection_(*connection) {}

  // `table` may be empty.
  int ReadBefore(std::string_view table);
  int PlanAfter(schema::Steps* steps);

 private:
  std::optional<std::string> Translate(const std::string& source);

  Connection& connection_;
  std::optional<mysql::Retranslation> retranslation_;
  int sqlite_code_ = SQLITE_OK;  // of a translation that could not read the schema
};

}  // namespace sextant::sql

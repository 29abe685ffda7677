// The rows behind information_schema and SHOW. Core.
//
// Each table has only the columns whose values vary. The dialect adds the constant ones.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/request/value.h"
#include "sql/schema/database.h"

namespace sextant::schema {

struct CatalogTable {
  std::string_view name;
  // Separated by blanks; those of numbers end in "#". The first is TABLE_NAME.
  std::string_view columns;
  // Adds the rows about one table or view of the database.
  void (*add_rows)(const Database& database, const Object& object, const Table& table,
                   std::vector<sql::Row>* rows);

  // CREATE TABLE `information_schema.NAME`(...)
  std::string Definition() const;
};

std::span<const CatalogTable> CatalogTables();

}  // namespace sextant::schema

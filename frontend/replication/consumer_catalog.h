// The catalog for consumers of the binlog. Many name the values of a row by their places in
// information_schema.COLUMNS, so that must list the columns of the events, which are not always
// those of SQL. docs/guides/replicas.md, "The catalog".
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "sql/request/types.h"
#include "sql/schema/database.h"

namespace sextant::replication {

// Whether a statement in MySQL's dialect names a variable that describes the binlog's events.
bool NamesBinlogVariable(std::string_view statement);

// The virtual table that stands for one of sql/schema/catalog.h in a consumer's session.
// nullopt: consumers read the same one as other clients.
std::optional<std::string> ConsumerCatalogName(std::string_view virtual_table);
// Makes a translated query read those virtual tables.
void UseConsumerCatalog(sql::Statement* statement);

// With the columns, types and key of its events. A table that has no events stays as it is.
absl::StatusOr<schema::Table> AsInEvents(const schema::Object& object, schema::Table table);

}  // namespace sextant::replication

// The catalog as MySQL shows it: information_schema's tables, SHOW and DESCRIBE, each as SQL over
// SQLite's own catalog.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "frontend/dialect/tokens.h"
#include "frontend/dialect/variables.h"

namespace sextant::mysql {

// The SELECT behind information_schema.NAME; empty: there is none. `name`: in upper case.
std::string_view CatalogSql(std::string_view name);

struct Shown {
  std::string sql;
  std::string table;  // no rows mean that there is no such table
};
// SHOW ... UNIMPLEMENTED: this one is MySQL's alone.
absl::StatusOr<Shown> Show(const Tokens& tokens, const Session& session);
// DESCRIBE table [column], from the table's name on.
absl::StatusOr<Shown> Describe(const Tokens& tokens, size_t at);

}  // namespace sextant::mysql

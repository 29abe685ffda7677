// The settings of a database. They are rows of a table in the database, so they are replicated,
// backed up and restored with it. Core.
#pragma once

#include <string_view>

namespace sextant::sql {

// The defaults are the behaviour of releases that have no settings.
struct DatabaseSettings {
  bool foreign_keys = false;             // sessions check foreign keys
  bool concurrent_transactions = false;  // a plain BEGIN is BEGIN CONCURRENT
  bool mysql_semantics = false;          // statements of MySQL's clients follow its strict mode

  bool operator==(const DatabaseSettings&) const = default;
};

}  // namespace sextant::sql

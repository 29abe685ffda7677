// The tables that nodes keep in a user's database. Dumps and listings leave them out, and say so.
#pragma once

#include <optional>
#include <string>

#include "absl/strings/match.h"
#include "common/auth/user_table.h"
#include "common/base/text.h"
#include "sql/request/database_settings.h"
#include "sql/shard/own_tables.h"

namespace sextant::cli {

// The line for the error stream; nullopt if `table` is a user's table. `sql` defines the
// object that would be listed.
inline std::optional<std::string> NoteOnInternalTable(const std::string& table,
                                                      const std::string& sql) {
  if (absl::EqualsIgnoreCase(table, auth::kUserTable)) {
    return Text("Note: ", table, " is left out. It holds the users; see `sextant user list`");
  }
  if (absl::EqualsIgnoreCase(table, "_sextant_position")) {
    return Text("Note: ", table, " is left out. It holds the node's binlog position");
  }
  if (table == sql::kSettingsTable) {
    return Text("Note: ", table,
                " is left out. It holds the settings; see `sextant database show`");
  }
  if (shard::IsOwnDefinition(sql)) {
    return Text("Note: ", table,
                " is left out. It holds shards and their keys; see `sextant shard list`");
  }
  return std::nullopt;
}

}  // namespace sextant::cli

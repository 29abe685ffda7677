// The AUTOINCREMENT counter of a table, which all shards raise together. Core.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sql/request/types.h"

namespace sextant::shard {

// A shard has no row for a table into which it has never inserted.
inline std::vector<sql::Statement> SettingIdCounter(const std::string& table, int64_t id) {
  return {{"DELETE FROM main.sqlite_sequence WHERE name = ?", {table}},
          {"INSERT INTO main.sqlite_sequence VALUES(?, ?)", {table, id}}};
}

}  // namespace sextant::shard

// The tables in which a database keeps its shards and their keys. Core.
//
// They are recognised by their definitions. A user's table may have the same name, if it is older
// than shards or was imported.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace sextant::shard {

// A database that has this table is sharded. A home stores its decisions there.
inline constexpr char kDecisionsTable[] = "sextant_shard_commits";

// The texts in sqlite_schema, which never change.
inline constexpr std::string_view kVersionDefinition =
    "CREATE TABLE sextant_shard_version(version INTEGER NOT NULL)";
inline constexpr std::string_view kShardsDefinition =
    "CREATE TABLE sextant_shards(first_slot INTEGER PRIMARY KEY, last_slot INTEGER NOT NULL, shard "
    "INTEGER NOT NULL, volume INTEGER NOT NULL, is_swept INTEGER NOT NULL)";
inline constexpr std::string_view kKeysDefinition =
    "CREATE TABLE sextant_shard_keys(table_name TEXT PRIMARY KEY, column_name TEXT NOT NULL) "
    "WITHOUT ROWID";
inline constexpr std::string_view kDecisionsDefinition =
    "CREATE TABLE sextant_shard_commits(shard INTEGER PRIMARY KEY, commit_id INTEGER NOT NULL)";
// The keys of sharded tables that were dropped or renamed. Only routers use it.
inline constexpr std::string_view kFormerKeysDefinition =
    "CREATE TABLE sextant_shard_former_keys(table_name TEXT PRIMARY KEY, column_name TEXT NOT "
    "NULL) WITHOUT ROWID";
inline constexpr std::array kOwnDefinitions = {kVersionDefinition, kShardsDefinition,
                                               kKeysDefinition, kDecisionsDefinition,
                                               kFormerKeysDefinition};

inline bool IsOwnDefinition(std::string_view sql) {
  return std::ranges::find(kOwnDefinitions, sql) != kOwnDefinitions.end();
}

// A definition from the table's name on.
inline std::string_view NameAndColumns(std::string_view definition) {
  return definition.substr(std::string_view("CREATE TABLE ").size());
}

// No other object may have such a name in a database with shard keys.
inline bool IsOwnName(std::string_view lower_name) {
  return std::ranges::any_of(kOwnDefinitions, [lower_name](std::string_view definition) {
    const std::string_view rest = NameAndColumns(definition);
    return rest.substr(0, rest.find('(')) == lower_name;
  });
}

}  // namespace sextant::shard

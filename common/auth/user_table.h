// The table of users: part of the SQL database, so that it is replicated, backed up and restored
// with it, whatever keeps that.
//
// SQL sessions neither read nor change it, whoever's they are; requests that say that they manage
// users do, and those take an admin (compute-node/sql, proto/sextant/v1/sql.proto).
#pragma once

#include <algorithm>
#include <string_view>

namespace sextant::auth {

inline constexpr char kUserTable[] = "_sextant_user";
// Listings leave these out. Any other table with a reserved name is a user's, of an earlier
// release.
inline constexpr std::string_view kInternalTables[] = {kUserTable, "_sextant_position"};

// SQL cannot create an object whose name is this stem, or begins with it and an underscore. The
// stem counts because a virtual table of that name would have shadow tables such as _sextant_data.
inline constexpr std::string_view kReservedStem = "_sextant";

inline bool IsReservedName(std::string_view name) {
  const size_t size = kReservedStem.size();
  if (name.size() < size || (name.size() > size && name[size] != '_')) return false;
  return std::equal(
      kReservedStem.begin(), kReservedStem.end(), name.begin(),
      [](char stem, char c) { return stem == (c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c); });
}

// One row. Secrets are kept as common/auth/secret.h has them.
inline constexpr char kHasUserTable[] =
    "SELECT count(*) FROM main.sqlite_schema WHERE name = '_sextant_user'";
inline constexpr char kMakeUserTable[] =
    "CREATE TABLE IF NOT EXISTS main._sextant_user(name TEXT PRIMARY KEY NOT NULL, "
    "role TEXT NOT NULL, sha256 BLOB NOT NULL, sha1 BLOB NOT NULL)";
// The first login with a limit adds these columns: seconds since 1970, and the name of a target.
// NULL is no limit.
inline constexpr const char* kAddLimitColumns[] = {
    "ALTER TABLE main._sextant_user ADD COLUMN expires INTEGER",
    "ALTER TABLE main._sextant_user ADD COLUMN target TEXT"};
inline constexpr char kSelectUsers[] = "SELECT * FROM main._sextant_user ORDER BY name";

}  // namespace sextant::auth

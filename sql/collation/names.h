// The names of collations in SQLite and in MySQL. Core.
#pragma once

#include <string>
#include <string_view>

#include "sql/collation/collation.h"

namespace sextant::sql {

inline constexpr Collation kUnicodeCollations[] = {Collation::kGeneral, Collation::kUca400,
                                                   Collation::kUca520, Collation::kUca900};

// Schemas store it. That of a Unicode collation ends with the version of its table.
std::string_view SqliteName(Collation collation);
// In any letter case. kBinary if the name is unknown.
Collation CollationOfSqlite(std::string_view name);

// MySQL has nothing like kNoCase, so its name is Sextant's own.
std::string_view MysqlName(Collation collation);
// For a result of NearestMysqlName.
Collation CollationOfMysql(std::string_view name);

// The name in lower case, with utf8mb3 for utf8.
std::string NormalMysqlName(std::string_view name);
// For a normal name: itself if that collation exists here, or that of its substitute. Empty: it
// must be refused.
std::string NearestMysqlName(std::string_view name);
// The warning that the client is owed for a normal name; empty if it gets what it asks for.
std::string SubstitutionWarning(std::string_view name);
inline constexpr std::string_view kCollationAdvice =
    "use utf8mb4_general_ci, utf8mb4_unicode_ci, utf8mb4_unicode_520_ci, utf8mb4_0900_ai_ci or "
    "utf8mb4_bin";

}  // namespace sextant::sql

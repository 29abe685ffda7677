// Gives a SQLite connection the Unicode collations, which a user's schema may name.
//
// It is inline, because the extension calls SQLite through macros.
#pragma once

#include <sqlite3.h>

#include <cstddef>
#include <string>

#include "sql/collation/names.h"
#include "sql/collation/unicode_text.h"

namespace sextant::sql {

// Before the first statement. Returns SQLite's code.
inline int DefineCollations(sqlite3* db) {
  const auto compare = [](void* collation, int a_size, const void* a, int b_size, const void* b) {
    return CompareUnicode({static_cast<const char*>(a), static_cast<size_t>(a_size)},
                          {static_cast<const char*>(b), static_cast<size_t>(b_size)},
                          *static_cast<const Collation*>(collation));
  };
  for (const Collation& collation : kUnicodeCollations) {
    const int code =
        sqlite3_create_collation(db, std::string(SqliteName(collation)).c_str(), SQLITE_UTF8,
                                 const_cast<Collation*>(&collation), compare);
    if (code != SQLITE_OK) return code;
  }
  return SQLITE_OK;
}

}  // namespace sextant::sql

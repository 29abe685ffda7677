// The names of locks and of their owners. Core.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "common/base/prng.h"
#include "common/base/strong_int.h"

namespace sextant::sql {

// A session, and so its open transaction. Unique within one executor; 0: none.
using LockOwner = StrongInt<struct LockOwnerTag, uint64_t>;

// What a lock is taken on. Keys are hashes: two things may have the same, which only costs a wait.
using LockKey = uint64_t;

// Whoever locks a row shares the locks of its table and of the database. So one lock on a table
// stands for all its rows.
inline constexpr LockKey kDatabaseKey = 0;

// The key of a part of `whole`, such as a table of the database or a row of a table.
inline LockKey KeyIn(LockKey whole, uint64_t part) {
  return Prng(Prng(whole).Next() ^ part).Next();
}
inline LockKey KeyIn(LockKey whole, std::string_view name) {
  return KeyIn(whole, std::hash<std::string_view>()(name));
}

}  // namespace sextant::sql

// The names of locks and of their owners. Core.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "common/base/prng.h"
#include "common/base/strong_int.h"

namespace sextant::sql {

// An owner is a session, and so its open transaction. Ids are unique in one executor; 0 is nobody.
using LockOwner = StrongInt<struct LockOwnerTag, uint64_t>;

// A transaction draws a ticket when it first gives way, and keeps it through its restarts. A lower
// ticket is older; 0 is none.
using Ticket = StrongInt<struct TicketTag, uint64_t>;

// A key is the hash of what is locked. Two things may have the same key, which only costs a wait.
using LockKey = uint64_t;

// The owner of a row lock shares the locks of the row's table and of the database. One exclusive
// lock on a table therefore stands for all its rows.
inline constexpr LockKey kDatabaseKey = 0;

// The key of a part of `whole`, such as a table of the database or a row of a table.
inline LockKey KeyIn(LockKey whole, uint64_t part) {
  return Prng(Prng(whole).Next() ^ part).Next();
}
inline LockKey KeyIn(LockKey whole, std::string_view name) {
  return KeyIn(whole, std::hash<std::string_view>()(name));
}

}  // namespace sextant::sql

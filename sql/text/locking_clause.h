// FOR UPDATE and FOR SHARE, which SQLite does not know. Core.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace sextant::sql {

// FOR {UPDATE | SHARE} [OF table, ...] [NOWAIT | SKIP LOCKED], at the end of a query or a subquery.
struct LockingClause {
  enum OnConflict : uint8_t { kWait, kNoWait, kSkipLocked };
  static constexpr uint32_t kAtEnd = UINT32_MAX;

  uint32_t offset = kAtEnd;  // where it stood, in the text without such clauses
  bool is_shared = false;
  OnConflict on_conflict = kWait;
  std::vector<std::string> tables = {};  // after OF, in lower case; empty: all of its query

  bool operator==(const LockingClause&) const = default;
};

// Removes the clauses from one statement, and returns them in their order.
std::vector<LockingClause> TakeLockingClauses(std::string* sql);

}  // namespace sextant::sql

// The statements that concern a session and not data: those of transactions, LOCK TABLES, USE,
// KILL, SHOW PROCESSLIST, SHOW WARNINGS and SHOW GRANTS. Also those for the upkeep of tables, whose
// rows the frontend makes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "frontend/dialect/cursor.h"

namespace sextant::mysql {

inline constexpr std::string_view kBeginReadOnly = "BEGIN READ ONLY";
inline constexpr std::string_view kBeginExclusive = "BEGIN EXCLUSIVE";

struct SessionCommand {
  enum Kind {
    kUse,
    kBegin,
    kCommit,
    kRollback,
    kLockTables,
    kUnlockTables,
    kList,
    kListFull,
    kKillConnection,
    kKillQuery,
    kShowWarnings,
    kShowErrors,
    kShowGrants,
    kCheck,
    kAnalyze,
    kOptimize,
    kRepair,
  };
  Kind kind = kUse;
  std::string_view begin;          // of kBegin and kLockTables: the engine's statement, a constant
  bool is_read_write = false;      // of kBegin: whatever SET TRANSACTION has said
  bool takes_snapshot = false;     // of kBegin: WITH CONSISTENT SNAPSHOT
  bool chains = false;             // AND CHAIN
  bool only_counts = false;        // SHOW COUNT(*) WARNINGS
  std::optional<uint64_t> id;      // of the session to kill; unset: the caller's
  std::vector<std::string> names;  // of the tables to keep up, or of the user of kShowGrants
  bool is_quick = false;           // of kCheck

  bool is_upkeep() const { return kind >= kCheck; }
};

bool IsAtUpkeep(Cursor& cursor);

// nullopt: it is another statement, and the cursor has not moved.
std::optional<SessionCommand> ParseSessionCommand(Cursor& cursor);

}  // namespace sextant::mysql

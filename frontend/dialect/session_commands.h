// The statements that concern a session and not data: those of transactions, LOCK TABLES, USE,
// KILL, SHOW PROCESSLIST and SHOW WARNINGS.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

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
  };
  Kind kind = kUse;
  std::string_view begin;       // of kBegin and kLockTables: the engine's statement, a constant
  bool is_read_write = false;   // of kBegin: whatever SET TRANSACTION has said
  bool takes_snapshot = false;  // of kBegin: WITH CONSISTENT SNAPSHOT
  bool chains = false;          // AND CHAIN
  bool only_counts = false;     // SHOW COUNT(*) WARNINGS
  std::optional<uint64_t> id;   // of the session to kill; unset: the caller's
};

// nullopt: it is another statement, and the cursor has not moved.
std::optional<SessionCommand> ParseSessionCommand(Cursor& cursor);

}  // namespace sextant::mysql

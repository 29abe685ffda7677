// See session_commands.h.
#include "frontend/dialect/session_commands.h"

#include <string>

#include "absl/strings/numbers.h"
#include "common/base/text.h"
#include "frontend/dialect/variables.h"

namespace sextant::mysql {
namespace {

// In MySQL's forms and in SQLite's.
SessionCommand ParseBegin(Cursor& in) {
  const std::string_view words = in.AcceptAny({"BEGIN DEFERRED", "BEGIN IMMEDIATE", kBeginExclusive,
                                               "BEGIN CONCURRENT", "BEGIN", "START TRANSACTION"});
  SessionCommand begin{.kind = SessionCommand::kBegin,
                       .begin = words.starts_with("START") ? "BEGIN" : words};
  in.AcceptAny({"WORK", "TRANSACTION"});
  while (!in.AtEnd()) {
    if (in.Accept("READ ONLY")) {
      begin.begin = kBeginReadOnly;
    } else if (in.Accept("READ WRITE")) {
      begin.is_read_write = true;
    } else if (in.Accept("WITH CONSISTENT SNAPSHOT")) {
      begin.takes_snapshot = true;
    } else if (!in.Accept(",")) {
      in.ExpectEnd();
    }
  }
  return begin;
}

SessionCommand ParseEnd(Cursor& in) {
  SessionCommand end{.kind = in.Take().Is("ROLLBACK") ? SessionCommand::kRollback
                                                      : SessionCommand::kCommit};
  in.AcceptAny({"WORK", "TRANSACTION"});
  end.chains = in.AcceptAny({"AND CHAIN", "AND NO CHAIN"}) == "AND CHAIN";
  if (in.Is("RELEASE")) in.Refuse("RELEASE after COMMIT or ROLLBACK", "close the connection");
  in.Accept("NO RELEASE");
  return end;
}

// The write lock is the whole database's, so the names do not matter. Whoever only reads gets a
// snapshot.
SessionCommand ParseLockTables(Cursor& in) {
  SessionCommand lock{.kind = SessionCommand::kLockTables, .begin = kBeginReadOnly};
  do {
    in.ExpectTableName();
    if (in.Accept("AS") || !in.IsAny({"READ", "WRITE", "LOW_PRIORITY"})) in.ExpectName();
    if (in.AcceptAny({"READ LOCAL", "READ"}).empty()) {
      in.Accept("LOW_PRIORITY");
      in.Expect("WRITE");
      lock.begin = kBeginExclusive;
    }
  } while (in.Accept(","));
  return lock;
}

SessionCommand ParseKill(Cursor& in) {
  const bool is_query = in.AcceptAny({"QUERY", "CONNECTION"}) == "QUERY";
  SessionCommand kill{.kind =
                          is_query ? SessionCommand::kKillQuery : SessionCommand::kKillConnection};
  // Drivers that fill in a parameter may quote it.
  const bool has_id = in.Accept("CONNECTION_ID ( )") ||
                      absl::SimpleAtoi(std::string(in.Take().text), &kill.id.emplace());
  if (!has_id || !in.AtEnd()) {
    in.Fail(absl::InvalidArgumentError(
        "the syntax is KILL [CONNECTION | QUERY] id, with an id from SHOW PROCESSLIST"));
  }
  return kill;
}

SessionCommand ParseUse(Cursor& in) {
  in.ExpectOwnDatabase();
  return {};
}

}  // namespace

std::optional<SessionCommand> ParseSessionCommand(Cursor& cursor) {
  using Command = SessionCommand;
  if (cursor.IsAny({"BEGIN", "START TRANSACTION"})) return ParseBegin(cursor);
  if (cursor.IsAny({"COMMIT", "END", "ROLLBACK"}) && !cursor.Is("TO", 1) && !cursor.Is("TO", 2)) {
    return ParseEnd(cursor);
  }
  if (!cursor.AcceptAny({"LOCK TABLES", "LOCK TABLE"}).empty()) return ParseLockTables(cursor);
  if (!cursor.AcceptAny({"UNLOCK TABLES", "UNLOCK TABLE"}).empty()) {
    return Command{.kind = Command::kUnlockTables};
  }
  if (cursor.Accept("KILL")) return ParseKill(cursor);
  if (cursor.Accept("USE")) return ParseUse(cursor);
  if (cursor.Accept("SHOW PROCESSLIST")) return Command{.kind = Command::kList};
  if (cursor.Accept("SHOW FULL PROCESSLIST")) return Command{.kind = Command::kListFull};
  const std::string_view show = cursor.AcceptAny(
      {"SHOW WARNINGS", "SHOW ERRORS", "SHOW COUNT ( * ) WARNINGS", "SHOW COUNT ( * ) ERRORS"});
  if (show.empty()) return std::nullopt;
  return Command{.kind = show.ends_with("ERRORS") ? Command::kShowErrors : Command::kShowWarnings,
                 .only_counts = show.starts_with("SHOW COUNT")};
}

}  // namespace sextant::mysql

// See session_commands.h.
#include "frontend/dialect/session_commands.h"

#include <string>

#include "absl/strings/numbers.h"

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

SessionCommand ParseShowGrants(Cursor& in) {
  SessionCommand show{.kind = SessionCommand::kShowGrants};
  if (!in.Accept("FOR") || !in.AcceptAny({"CURRENT_USER ( )", "CURRENT_USER"}).empty()) return show;
  show.names.emplace_back(in.ExpectName());
  if (in.Peek().kind == Token::kVariable) in.Take();  // the host
  if (in.Peek().kind == Token::kText || in.Peek().kind == Token::kName) in.Take();
  return show;
}

SessionCommand ParseUpkeep(Cursor& in) {
  constexpr size_t kMaxTables = 10'000;
  SessionCommand upkeep{.kind = in.Is("CHECK")      ? SessionCommand::kCheck
                                : in.Is("ANALYZE")  ? SessionCommand::kAnalyze
                                : in.Is("OPTIMIZE") ? SessionCommand::kOptimize
                                                    : SessionCommand::kRepair};
  in.Take();
  in.AcceptAny({"NO_WRITE_TO_BINLOG", "LOCAL"});
  in.Take();
  do {
    if (upkeep.names.size() == kMaxTables) in.Refuse("so long a list of tables", "split it");
    upkeep.names.emplace_back(in.ExpectTableName());
  } while (in.Accept(","));
  if (in.Is("HISTOGRAM", 1)) in.Refuse("HISTOGRAM", "use plain ANALYZE TABLE");
  for (std::string_view option = "MEDIUM"; !option.empty();) {
    option =
        in.AcceptAny({"FOR UPGRADE", "QUICK", "FAST", "MEDIUM", "EXTENDED", "CHANGED", "USE_FRM"});
    upkeep.is_quick |= option == "QUICK";
  }
  return upkeep;
}

}  // namespace

// Without TABLE, ANALYZE is SQLite's.
bool IsAtUpkeep(Cursor& cursor) {
  if (!cursor.IsAny({"CHECK", "ANALYZE", "OPTIMIZE", "REPAIR"})) return false;
  const size_t at = cursor.Is("LOCAL", 1) || cursor.Is("NO_WRITE_TO_BINLOG", 1) ? 2 : 1;
  return cursor.Is("TABLE", at) || (cursor.Is("TABLES", at) && cursor.Peek(at + 1).IsName());
}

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
  if (IsAtUpkeep(cursor)) return ParseUpkeep(cursor);
  if (cursor.Accept("SHOW GRANTS")) return ParseShowGrants(cursor);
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

// The part of Statements that runs CHECK, ANALYZE, OPTIMIZE and REPAIR TABLE: one request for each
// table, and MySQL's rows about them at the end.
#include <string>
#include <utility>

#include "common/base/text.h"
#include "frontend/dialect/printer.h"
#include "frontend/mysql/statements.h"

namespace sextant::mysql {

std::optional<sql::Request> Statements::StartUpkeep(const Plan& plan) {
  const SessionCommand& command = plan.command;
  if (const std::optional<MysqlError> error = Forbids(plan)) {
    Fail(*error);
    return std::nullopt;
  }
  if (now_.tables_done == command.names.size()) {
    now_.held.columns = {
        {"Table", "TEXT"}, {"Op", "TEXT"}, {"Msg_type", "TEXT"}, {"Msg_text", "TEXT"}};
    if (SendRows(now_.held, /*is_last=*/true)) EndRun();
    return std::nullopt;
  }
  now_.stage = Progress::kUpkeep;
  const std::string table = QuoteName(command.names[now_.tables_done++]);
  // SQLite's statements also take names that are no tables.
  const std::string probe = Text("SELECT 1 FROM ", table, " LIMIT 0");
  if (command.kind == SessionCommand::kRepair) return Ask({}, sql::Statement{.sql = probe});
  if (command.kind == SessionCommand::kCheck) {
    return Ask({probe},
               sql::Statement{.sql = Text("PRAGMA ", command.is_quick ? "quick" : "integrity",
                                          "_check(", table, ")")});
  }
  const sql::Statement analyze{.sql = "ANALYZE " + table};
  if (!in_transaction_ && !transaction_.locks_tables) return Ask({probe}, analyze);
  if (transaction_.is_implicit) return Ask({"COMMIT", probe}, analyze);
  transaction_.is_relied_on = true;
  if (!transaction_.locks_tables) return Ask({probe}, analyze);
  return Ask({probe}, analyze, {"COMMIT", transaction_.begin});
}

void Statements::TakeUpkeep(const sql::StatementResult& result) {
  const SessionCommand::Kind kind = runs_.front().plan.command.kind;
  if (kind == SessionCommand::kRepair)  // as for InnoDB
    return AddUpkeepRow("note", "The storage engine for the table doesn't support repair");
  if (kind == SessionCommand::kOptimize)
    AddUpkeepRow("note", "Table does not support optimize, doing analyze instead: use VACUUM");
  const bool is_well =
      kind != SessionCommand::kCheck || result.rows == std::vector<sql::Row>{{"ok"}};
  if (is_well) return AddUpkeepRow("status", "OK");
  for (const sql::Row& finding : result.rows) AddUpkeepRow("Warning", sql::ToText(finding[0]));
  AddUpkeepRow("error", "Corrupt");
}

void Statements::AddUpkeepRow(std::string_view type, std::string text) {
  constexpr const char* kOperations[] = {"check", "analyze", "optimize", "repair"};
  const SessionCommand& command = runs_.front().plan.command;
  now_.held.rows.push_back({Text(session_.database, ".", command.names[now_.tables_done - 1]),
                            kOperations[command.kind - SessionCommand::kCheck], std::string(type),
                            std::move(text)});
}

}  // namespace sextant::mysql

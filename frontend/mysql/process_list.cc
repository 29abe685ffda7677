// See process_list.h.
#include "frontend/mysql/process_list.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "frontend/dialect/variables.h"
#include "sql/session/session_registry.h"

namespace sextant::mysql {
namespace {

// Without FULL, MySQL shows so many characters of a statement.
constexpr size_t kShortInfoCharacters = 100;

std::string ShortInfo(const std::string& text) {
  size_t end = 0;
  for (size_t characters = 0; end < text.size(); ++end) {
    if ((text[end] & 0xc0) != 0x80 && ++characters > kShortInfoCharacters) break;
  }
  return text.substr(0, end);
}

sql::Row ProcessRow(const sql::SessionInfo& info, std::string_view database, bool is_full) {
  const bool is_running = info.state == sql::SessionInfo::kRunning;
  const bool is_ending = info.state == sql::SessionInfo::kEnding;
  std::string state = info.state == sql::SessionInfo::kIdle ? "" : info.StateName();
  if (info.write_lock_time.has_value()) state += ", " + info.DescribeHold();
  if (info.waits_for_writer != 0)
    state += Text(", waits for the write lock of ", info.waits_for_writer);
  if (!info.waits_for.empty())
    state += ", waits for a lock of " + absl::StrJoin(info.waits_for, ", ");
  sql::Value statement;
  if (!info.statement.empty()) statement = is_full ? info.statement : ShortInfo(info.statement);
  const std::string command = is_ending ? "Killed" : is_running ? "Query" : "Sleep";
  return {int64_t{info.client.session_id},
          info.client.user,
          info.client.address,
          std::string(database),
          command,
          absl::ToInt64Seconds(info.time),
          std::move(state),
          std::move(statement)};
}

void ListProcesses(const sql::ClientSession& caller, std::string_view database, bool is_full,
                   sql::StatementResult* result) {
  result->columns = {{"Id", "BIGINT"},    {"User", "TEXT"},   {"Host", "TEXT"},  {"db", "TEXT"},
                     {"Command", "TEXT"}, {"Time", "BIGINT"}, {"State", "TEXT"}, {"Info", "TEXT"}};
  for (sql::SessionInfo& info : caller.registry().List(caller.client().login)) {
    if (info.client.session_id == caller.client().id) {
      info.state = sql::SessionInfo::kRunning;
      info.time = absl::ZeroDuration();
      info.statement = is_full ? "SHOW FULL PROCESSLIST" : "SHOW PROCESSLIST";
    }
    result->rows.push_back(ProcessRow(info, database, is_full));
  }
}

}  // namespace

int64_t CountRunning(const sql::ClientSession& caller) {
  return std::ranges::count_if(caller.registry().List(caller.client().login),
                               [&](const auto& info) {
                                 return info.state == sql::SessionInfo::kRunning ||
                                        info.client.session_id == caller.client().id;
                               });
}

std::optional<MysqlError> RunSessionCommand(const SessionCommand& command,
                                            const sql::ClientSession& caller,
                                            std::string_view database,
                                            sql::StatementResult* result) {
  if (const absl::Status closed = caller.why_closed(); !closed.ok()) return ClosedError(closed);
  if (command.kind == SessionCommand::kList || command.kind == SessionCommand::kListFull) {
    ListProcesses(caller, database, command.kind == SessionCommand::kListFull, result);
    return std::nullopt;
  }
  const uint64_t id = command.id.value_or(caller.client().id);
  const MysqlError unknown{.number = 1094, .message = Text("Unknown thread id: ", id)};
  if (id > std::numeric_limits<uint32_t>::max()) return unknown;
  const sql::KillTarget target{.id = static_cast<uint32_t>(id),
                               .is_only_statement = command.kind == SessionCommand::kKillQuery};
  const absl::Status killed = caller.registry().Kill(target, caller.client().login).status();
  if (absl::IsNotFound(killed)) return unknown;
  if (!killed.ok()) return MysqlError{.number = 1095, .message = std::string(killed.message())};
  if (target.id != caller.client().id) return std::nullopt;
  if (!target.is_only_statement) return ClosedError(caller.why_closed());
  return MysqlError{.number = 1317, .state = "70100", .message = "the statement has killed itself"};
}

}  // namespace sextant::mysql

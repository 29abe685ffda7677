// Runs SHOW PROCESSLIST and KILL on the sessions of this process. Neither needs an SQL session or a
// worker thread, so both work when all of those are taken.
#pragma once

#include <optional>

#include "frontend/dialect/session_commands.h"
#include "frontend/mysql/errors.h"
#include "sql/request/types.h"
#include "sql/session/client_session.h"

namespace sextant::mysql {

// Returns the error, or leaves the rows, if there are any, in `result`.
std::optional<MysqlError> RunSessionCommand(const SessionCommand& command,
                                            const sql::ClientSession& caller,
                                            std::string_view database,
                                            sql::StatementResult* result);

// The caller counts as running.
int64_t CountRunning(const sql::ClientSession& caller);

}  // namespace sextant::mysql

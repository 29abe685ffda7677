// Errors as MySQL's clients know them: a number, an SQLSTATE, a message.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "sql/request/types.h"

namespace sextant::mysql {

struct MysqlError {
  uint16_t number = 0;
  const char* state = "HY000";  // five characters; none before the greeting
  std::string message = {};
  bool ends_connection = false;
};

inline constexpr uint16_t kConflict = 1213;  // the transaction is rolled back: begin it again

// With the number's SQLSTATE.
MysqlError NumberedError(uint16_t number, std::string message);

MysqlError ErrorOf(const sql::Error& error);
// Whether a conflict, a wait or the storage has caused the error, and neither the statement itself
// nor someone who has stopped it.
bool MayPassOnRetry(const sql::Error& error);
// Of the dialect: see translate.h.
MysqlError ErrorOfText(const absl::Status& why);
// The node serves no SQL any more.
MysqlError ShutdownError(std::string_view why, bool was_in_transaction);

// --sql-max-sessions is reached. Ends the connection, because the statement may have been a BEGIN.
MysqlError TooManySessionsError(std::string_view why);
// The user is not let in, or no longer.
MysqlError DeniedError(std::string_view why);
// The session was killed or its user was revoked, as ClientSession::why_closed says.
MysqlError ClosedError(const absl::Status& why);

// The payload of an ERR packet.
void AppendError(const MysqlError& error, std::string* out);

}  // namespace sextant::mysql

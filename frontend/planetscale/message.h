// What PlanetScale's clients send and get back, in JSON: a statement, and the session that it goes
// on with. The client echoes the session as it came, and never looks into it.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "frontend/dialect/variables.h"
#include "frontend/mysql/errors.h"

namespace sextant::planetscale {

// It has no secret but `open`, and gives nothing that its client may not have by a statement: so it
// needs no signature, and any node can go on with it.
struct SessionToken {
  mysql::Session settings;
  std::string open;  // random: names what goes on at this node, a transaction mostly
  std::string lost;  // why a transaction is over, which the client has not acknowledged
};
std::string TokenText(const SessionToken& token);
// INVALID_ARGUMENT: no server gave it.
absl::StatusOr<SessionToken> ParseToken(std::string_view text);

struct ExecuteCall {
  std::string query;
  SessionToken session;
};
// INVALID_ARGUMENT: what is wrong with the body. RESOURCE_EXHAUSTED: --sql-memory is used up.
absl::StatusOr<ExecuteCall> ParseExecute(std::string_view body);

// {"code":"ALREADY_EXISTS","message":"... (errno 1062) (sqlstate 23000)"}: programs look for the
// numbers where Vitess has them.
std::string ErrorText(const mysql::MysqlError& error);

}  // namespace sextant::planetscale

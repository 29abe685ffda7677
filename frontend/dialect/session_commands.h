// The statements of MySQL that concern sessions and not data: SHOW PROCESSLIST and KILL.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "frontend/dialect/tokens.h"

namespace sextant::mysql {

struct SessionCommand {
  enum Kind { kList, kListFull, kKillConnection, kKillQuery };
  Kind kind = kList;
  uint64_t id = 0;  // of the session to kill
};

// nullopt: it is another statement. INVALID_ARGUMENT: a KILL without a plain id.
absl::StatusOr<std::optional<SessionCommand>> ParseSessionCommand(const Tokens& tokens,
                                                                  uint32_t own_id);

}  // namespace sextant::mysql

// See session_commands.h.
#include "frontend/dialect/session_commands.h"

#include <string>
#include <string_view>

#include "absl/strings/numbers.h"

namespace sextant::mysql {

absl::StatusOr<std::optional<SessionCommand>> ParseSessionCommand(const Tokens& tokens,
                                                                  uint32_t own_id) {
  size_t at = 0;
  const auto take = [&](std::string_view word) {
    const bool is_there = at < tokens.size() && (tokens[at].Is(word) || tokens[at].IsSymbol(word));
    if (is_there) ++at;
    return is_there;
  };
  if (take("SHOW")) {
    const SessionCommand list{take("FULL") ? SessionCommand::kListFull : SessionCommand::kList};
    return take("PROCESSLIST") && at == tokens.size() ? std::optional(list) : std::nullopt;
  }
  if (!take("KILL")) return std::optional<SessionCommand>();
  SessionCommand kill{SessionCommand::kKillQuery, own_id};
  if (!take("QUERY")) {
    kill.kind = SessionCommand::kKillConnection;
    take("CONNECTION");
  }
  // Drivers that fill in a parameter may quote it.
  const bool has_id =
      take("CONNECTION_ID")
          ? take("(") && take(")")
          : at < tokens.size() && absl::SimpleAtoi(std::string(tokens[at++].text), &kill.id);
  if (has_id && at == tokens.size()) return std::optional(kill);
  return absl::InvalidArgumentError(
      "the syntax is KILL [CONNECTION | QUERY] id, with an id from SHOW PROCESSLIST");
}

}  // namespace sextant::mysql

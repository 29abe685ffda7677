// See status_wire.h.
#include "common/rpc/status_wire.h"

#include "common/rpc/channel.h"
#include "common/rpc/tls.h"

namespace sextant::rpc {

absl::Status RefusalIn(const v1::ComputeStatus& status) {
  if (status.has_refusal()) {
    const auto code = static_cast<absl::StatusCode>(status.refusal().code());
    return {code == absl::StatusCode::kOk ? absl::StatusCode::kUnknown : code,
            status.refusal().message()};
  }
  // Older releases do not mark a refusal. They refuse only over TLS, and every release that has TLS
  // sets `takes_edges` in a complete status.
  if (!IsTlsOn() || status.takes_edges() || status.page_bytes() != 0) return absl::OkStatus();
  return absl::UnauthenticatedError(
      LoginInUse().empty() ? "this server requires a login: give a user and a password"
                           : "wrong user or password, or the node cannot check logins yet");
}

}  // namespace sextant::rpc

// What the ports for SQL clients ask of another account of a local cluster's host.
#pragma once

#include "absl/status/statusor.h"
#include "common/auth/authenticator.h"

namespace sextant::frontend {

// A database without users takes every login. A stranger (common/channel/peer_account.h) must not
// come in that way.
inline absl::StatusOr<auth::Login> RequireUserOfStranger(absl::StatusOr<auth::Login> login,
                                                         bool is_stranger) {
  if (!is_stranger || !login.ok() || !login->user.empty()) return login;
  return absl::UnauthenticatedError(
      "this local cluster admits only its own account and root without a login: its owner can "
      "create one with `sextant user add`, or start it with `sextant cluster up --insecure`");
}

}  // namespace sextant::frontend

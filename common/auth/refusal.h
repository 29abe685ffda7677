// Tells the errors that refuse a login from those that may pass.
#pragma once

#include "absl/status/status.h"
#include "absl/strings/match.h"

namespace sextant::auth {

// Its code is RESOURCE_EXHAUSTED, like that of a node without room for another session. Only these
// words tell the two apart, so they must not change.
inline constexpr char kTooManyFailedLogins[] = "too many failed logins";

// Neither another attempt nor another node would accept the login.
inline bool RefusesLogin(const absl::Status& error) {
  return absl::IsUnauthenticated(error) || absl::IsPermissionDenied(error) ||
         (absl::IsResourceExhausted(error) &&
          absl::StrContains(error.message(), kTooManyFailedLogins));
}

}  // namespace sextant::auth

// The `Authorization` of a request, as HTTP has it; gRPC's metadata take the same.
#pragma once

#include <string>
#include <string_view>

#include "common/auth/authenticator.h"

namespace sextant::auth {

// Logs in with "Bearer TOKEN" or "Basic ..."; an empty header is a client that says nothing of
// itself. UNAUTHENTICATED, too, where the header is neither. `authenticator` null: everybody may do
// everything.
absl::StatusOr<Login> LogInByHeader(Authenticator* authenticator, std::string_view header);

// The header for "USER:PASSWORD", or for a password alone. INVALID_ARGUMENT: it is empty or has
// characters that no password has; the message does not repeat them.
absl::StatusOr<std::string> HeaderOf(std::string_view login);

}  // namespace sextant::auth

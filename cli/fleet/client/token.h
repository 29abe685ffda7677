// Join tokens. A token is a certificate of the cluster's authority that expires soon, with its key
// and the authority's certificate. A new machine uses it until it has a certificate of its own, so
// it verifies the cluster from its first connection on, and needs no port without TLS.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace sextant::fleet {

inline constexpr char kTokenName[] = "join-token";  // that the certificate is for

// The text of a token from the authority in `folder`.
absl::StatusOr<std::string> MakeToken(const std::string& folder, absl::Duration life);

struct TokenParts {
  std::string certificate;  // with its key
  std::string authority;
};
// INVALID_ARGUMENT: it is not a whole token.
absl::StatusOr<TokenParts> SplitToken(const std::string& text);

}  // namespace sextant::fleet

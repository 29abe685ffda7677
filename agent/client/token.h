// Join tokens. A token is a certificate of the cluster's authority that expires soon, with its key
// and the authority's certificate. A new machine uses it until it has a certificate of its own, so
// it verifies the cluster from its first connection on, and needs no port without TLS.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace sextant::fleet {

// The text of a token from the authority in `folder`. `cluster` is as in auth::Holder.
absl::StatusOr<std::string> MakeToken(const std::string& folder, absl::Duration life,
                                      const std::string& cluster);
// The name by which a certificate tells auth::Holder::token_time.
std::string TokenMark(int64_t time);
// Returns the name by which it tells auth::Holder::cluster.
std::string ClusterMark(const std::string& cluster);

struct TokenParts {
  std::string certificate;  // with its key
  std::string authority;
};
// INVALID_ARGUMENT: it is not a whole token.
absl::StatusOr<TokenParts> SplitToken(const std::string& text);

// The blocks of a text in PEM, as OpenSSL writes them. An editor or a YAML file may have added a
// byte order mark, indentation or other line ends.
std::vector<std::string> PemBlocksOf(const std::string& text);

}  // namespace sextant::fleet

// The holders of peers' certificates, and the revocations that this process applies to them.
//
// Thread-safe.
#pragma once

#include <openssl/types.h>

#include <string_view>

#include "absl/status/status.h"
#include "common/auth/revocation.h"

namespace sextant::channel {

// Of the first certificate in the text, which is not verified. Its id is empty if there is none.
auth::Holder HolderOf(std::string_view pem);

// Returns whether they differ from those in use. They apply to open channels too.
bool UseRevocations(const auth::Revocations& revocations);
// UNAUTHENTICATED: it is revoked.
absl::Status CheckNotRevoked(const auth::Holder& holder);
// The same for the other end of a connection. It is cheap while the revocations do not change.
absl::Status CheckNotRevoked(SSL* connection);

}  // namespace sextant::channel

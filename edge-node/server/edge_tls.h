// The TLS of an edge. Unlike other servers, it can reach a secure cluster without a certificate of
// the cluster's authority, by an admin's login.
#pragma once

#include "absl/status/status.h"
#include "common/rpc/tls.h"
#include "frontend/listeners_tls.h"

namespace sextant::edge {

// Sets up the TLS of this process from `files`. If the edge has a login, and its certificate is of
// another authority, compute nodes would refuse that certificate: it goes to *listeners instead.
// INVALID_ARGUMENT: the files are unusable, or the edge could not identify itself.
absl::Status SetUpTls(rpc::TlsFiles files, bool has_login, frontend::ListenerTls* listeners);

}  // namespace sextant::edge

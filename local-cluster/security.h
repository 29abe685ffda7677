// The certificates of a secure local cluster, in DIR/tls (common/auth/certificate.h).
#pragma once

#include <string>

#include "absl/status/status.h"
#include "local-cluster/cluster_state.h"

namespace sextant::cli {

std::string AuthorityPath(const std::string& dir);
std::string CertificatePath(const std::string& dir, const std::string& node);
// Of whoever can read the folder: it lets them do everything.
std::string OperatorPath(const std::string& dir);

// Makes the authority, and each certificate that is missing, ends soon or names another address
// than its node has now.
absl::Status EnsureCertificates(const std::string& dir, const ClusterState& state);

}  // namespace sextant::cli

// The certificate of a machine: from its token at first, and then from the authority in the
// catalog. All servers of the machine use the same files, and reload them.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/fleet/agent/agent_flags.h"
#include "common/rpc/tls.h"

namespace sextant::fleet {

// The files that the machine in `dir` uses; empty with --insecure. A token is stored there unless
// the machine has a valid certificate of its own. INVALID_ARGUMENT: it has none that can be used.
absl::StatusOr<rpc::TlsFiles> PrepareCredentials(const AgentFlags& flags, const std::string& dir);

struct WantedCertificate {
  std::string dir;  // of the machine
  std::string machine;
  std::vector<std::string> hosts;
};
// Whether the certificate is a token, is a month old, or lacks one of the names.
bool IsRenewalDue(const WantedCertificate& wanted);
// `authority`: with its key. The file stays as it is unless the machine's authority accepts the new
// certificate.
absl::Status RenewCertificate(const WantedCertificate& wanted, const std::string& authority);

}  // namespace sextant::fleet

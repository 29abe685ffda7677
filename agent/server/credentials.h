// The TLS files of a machine: its token at first, and then a certificate of its own. All servers of
// the machine use the same files, and reload them.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "agent/server/agent_flags.h"
#include "common/auth/revocation.h"
#include "common/rpc/tls.h"

namespace sextant::fleet {

// The files that the machine in `dir` uses; empty with --insecure. A token is stored there unless
// the machine has a valid certificate of its own. INVALID_ARGUMENT: it has none that can be used.
absl::StatusOr<rpc::TlsFiles> PrepareCredentials(const AgentFlags& flags, const std::string& dir);

inline constexpr absl::Duration kMachineCertificateLife = absl::Hours(24 * 365);

// Of the certificate in that file. Its id is empty if there is none.
auth::Holder HolderOfFile(const std::string& path);

// Whether the machine's certificate has no id, is a month old, lacks one of the names, or is not
// from the first of its authorities.
bool IsRenewalDue(const std::string& dir, const std::vector<std::string>& hosts);
// With both, the file stays as it is unless the authorities accept the certificate afterwards.
absl::Status StoreCertificate(const std::string& dir, const std::string& text);
absl::Status StoreAuthorities(const std::string& dir, const std::string& text);

}  // namespace sextant::fleet

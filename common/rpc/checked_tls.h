// CheckedTlsFiles: a node's TLS files, as they were when they last passed all checks.
//
// Open connections outlive a certificate, so a bad renewal would show only at the next failover.
// gRPC reloads whatever its files hold. It is therefore given copies in memory, and a changed file
// replaces its copy only if peers would still accept the node.
//
// Thread-safety: Reload by one thread at a time.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/rpc/tls.h"

namespace sextant::rpc {

class CheckedTlsFiles {
 public:
  // `files` name a certificate. `host`: on which the node listens; empty if there are several.
  // INVALID_ARGUMENT: as from UseTls. UNAVAILABLE: this system cannot keep files in memory, or has
  // no /proc.
  static absl::StatusOr<CheckedTlsFiles> Open(const TlsFiles& files, std::string host);

  // The names of the copies. They stay valid until the process ends, because gRPC does not tell
  // when it stops reading them.
  TlsFiles copies() const;

  // Copies changed files, and returns whether there were any. An error gives the reason why they
  // are refused: the key does not match, the authority did not sign the certificate, it is not
  // valid today, or it lacks a name by which peers may know the node.
  absl::StatusOr<bool> Reload();

 private:
  using Texts = std::array<std::string, 3>;  // the certificate, the key, the authority
  using Descriptors = std::array<int, 3>;

  CheckedTlsFiles(TlsFiles files, std::string host, Texts texts, Descriptors copies);
  absl::Status CheckRenewal() const;
  std::vector<std::string> NeededHosts() const;

  TlsFiles files_;
  std::string host_;
  Texts texts_;  // of the copies
  Descriptors copies_;
};

// UseTls for a server, whose changed files are checked every second. A refusal is logged.
absl::Status UseCheckedTls(const TlsFiles& files, const std::string& host);

// Why the files of UseCheckedTls hold something that is not used; OK if they do not.
absl::Status TlsFilesRefusal();

// When this process's certificate or its authority expires, whichever is earlier. Nothing without
// TLS, or while a file is being replaced.
std::optional<absl::Time> ExpiryOfTlsInUse();

// Whether the authority of `files` signed their certificate, and with kChecked whether both are
// valid today.
enum class Dates { kChecked, kIgnored };
absl::Status VerifyCertificate(const TlsFiles& files, Dates dates);

}  // namespace sextant::rpc

// The cluster's own authority, and certificates of it.
//
//   DIR/ca.pem       its certificate: for everybody who connects
//   DIR/ca-key.pem   its key: for who makes certificates; nowhere else
//   DIR/NAME.pem     a node's or an operator's certificate, and the key to it
//
// Files appear whole or not at all, and keys can be read by their owner alone.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace sextant::auth {

inline constexpr absl::Duration kAuthorityLife = absl::Hours(24 * 3650);
inline constexpr absl::Duration kCertificateLife = absl::Hours(24 * 825);

// Makes DIR and the authority in it, unless there is one.
absl::Status MakeAuthority(const std::string& dir);

// Makes or replaces DIR/NAME.pem. `hosts`: names and addresses by which others reach `name`.
// INVALID_ARGUMENT: one of them is none. NOT_FOUND: there is no authority.
absl::Status MakeCertificate(const std::string& dir, const std::string& name,
                             const std::vector<std::string>& hosts,
                             absl::Duration life = kCertificateLife);

// The authority in DIR as one text in PEM: its certificate and its key. NOT_FOUND: there is none.
absl::StatusOr<std::string> ExportAuthority(const std::string& dir);
// As MakeCertificate, but from such a text, and it returns what the file would hold.
absl::StatusOr<std::string> IssueCertificate(const std::string& authority, const std::string& name,
                                             const std::vector<std::string>& hosts,
                                             absl::Duration life);

// Whether the first certificate in the file `authority` has signed that in the file `path`.
bool IsIssuedBy(const std::string& path, const std::string& authority);
// When the certificate in the file `path` expires; nothing if it cannot be read.
std::optional<absl::Time> ExpiryOfCertificate(const std::string& path);
// The names and addresses of the certificate in the file `path`; none if it cannot be read.
std::vector<std::string> HostsOfCertificate(const std::string& path);
// Whether a client that connects to `host` would accept the name of the certificate in `path`.
bool IsCertificateFor(const std::string& path, const std::string& host);

// Whether DIR/NAME.pem is there, is for all of `hosts` and lasts for so long yet.
bool IsCertificateGood(const std::string& dir, const std::string& name,
                       const std::vector<std::string>& hosts, absl::Duration life);

}  // namespace sextant::auth

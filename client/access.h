// How this process shows who it is, and knows the servers that it connects to.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace sextant::client {

struct Access {
  std::string login;     // USER:PASSWORD, or a password alone; empty: none
  std::string tls_ca;    // PEM file of the cluster's authority; empty: no TLS
  std::string tls_cert;  // PEM file with a certificate of that authority and its key, for nodes and
                         // for who controls the cluster; empty: none
};

// From now on, for every connection that the process makes. INVALID_ARGUMENT: a file cannot be
// used, or the login is none; the message never repeats it.
absl::Status UseAccess(const Access& access);

// With the login that SEXTANT_LOGIN is, or else that the first line of `file` is; none where both
// are empty.
absl::StatusOr<Access> ReadLogin(const std::string& file);

}  // namespace sextant::client

// The error of a client that reaches a server by a name which its certificate does not have.
#pragma once

#include "absl/status/status.h"
#include "absl/strings/match.h"

namespace sextant::rpc {

inline constexpr char kWrongHostName[] =
    "its certificate is not valid for this host name: use another name, or add this one with "
    "--tls-host";

inline bool IsWrongHostName(const absl::Status& status) {
  return absl::EndsWith(status.message(), kWrongHostName);
}

}  // namespace sextant::rpc

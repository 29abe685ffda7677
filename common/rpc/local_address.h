// Which addresses only this host reaches.
#pragma once

#include <string>

#include "common/base/host_port.h"

namespace sextant::rpc {

// Whether nobody but this host reaches "HOST:PORT": a loopback address, or a socket in a file.
inline bool IsLocalAddress(const std::string& address) {
  const std::string host = HostOf(address);
  const bool is_numeric = host.find_first_not_of("0123456789.") == std::string::npos;
  return (is_numeric && host.starts_with("127.")) || host == "localhost" || host == "::1" ||
         address.starts_with("unix:") || address.starts_with("unix-abstract:");
}

}  // namespace sextant::rpc

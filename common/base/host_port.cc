// See host_port.h.
#include "common/base/host_port.h"

#include <charconv>

#include "common/base/text.h"

namespace sextant {
namespace {

// The colon before the port, or npos. Colons inside brackets belong to the host.
size_t PortColon(std::string_view address) {
  return address.ends_with(']') ? std::string_view::npos : address.rfind(':');
}

}  // namespace

std::optional<HostPort> ParseHostPort(std::string_view address) {
  const size_t colon = PortColon(address);
  if (colon == std::string_view::npos) return std::nullopt;
  HostPort parsed{.host = HostOf(address)};
  const char* const end = address.data() + address.size();
  const auto [rest, error] = std::from_chars(address.data() + colon + 1, end, parsed.port);
  if (error != std::errc() || rest != end || parsed.host.empty()) return std::nullopt;
  return parsed;
}

std::string HostOf(std::string_view address) {
  std::string_view host = address.substr(0, PortColon(address));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  return std::string(host);
}

std::string WithPort(std::string_view address, int port) {
  return Text(address.substr(0, PortColon(address)), ":", port);
}

bool IsGrpcTarget(std::string_view target) {
  return target.starts_with("unix:") || target.starts_with("unix-abstract:") ||
         ParseHostPort(target).has_value();
}

}  // namespace sextant

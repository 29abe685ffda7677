// Network addresses as text: "db1:7200", "10.0.0.1:7200", "[::1]:7200". Core.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace sextant {

struct HostPort {
  std::string host;  // an IPv6 address without its brackets
  uint16_t port = 0;
};

// nullopt: the host is empty, or the port is missing or no number up to 65535.
std::optional<HostPort> ParseHostPort(std::string_view address);

// The host of an address that may lack the port, without brackets.
std::string HostOf(std::string_view address);

// `address` with another port.
std::string WithPort(std::string_view address, int port);

// Whether `target` is HOST:PORT, or a Unix socket as gRPC names one ("unix:PATH").
bool IsGrpcTarget(std::string_view target);

}  // namespace sextant

// The few calls on TCP sockets that channels need.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace sextant::channel {

// No delay for small frames, and an end for a connection whose other host is gone.
void PrepareSocket(int fd);

// A non-blocking socket that is connecting to where gRPC is connected: `peer` is what
// grpc::ClientContext::peer() says, "ipv4:127.0.0.1:7001". No name is looked up.
absl::StatusOr<int> ConnectTo(const std::string& peer);

// Reads the next byte if it has come and is `prefix`.
bool TakePrefix(int fd, char prefix);

// "127.0.0.1:40123" or "[::1]:40123". An IPv4 client of a port that takes both families has its
// IPv4 address.
std::string NumericAddress(std::string_view host, std::string_view port);
// The same of the other end of a socket, and of what grpc::ServerContext::peer() says.
std::string RemoteAddress(int fd);
std::string AddressOfPeer(const std::string& peer);

// The hosts to try in turn for a listener. As with gRPC, 0.0.0.0 takes IPv6 too where the machine
// has it.
std::vector<std::string> HostsToListenAt(const std::string& host);

}  // namespace sextant::channel

// See own_address.h.
#include "agent/server/own_address.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>

#include "agent/client/agent_calls.h"
#include "agent/core/records.h"
#include "common/rpc/server.h"

namespace sextant::fleet {
namespace {

// Connecting a datagram socket sends nothing, and makes the kernel choose the interface.
std::optional<std::string> SourceTowards(const std::string& numeric_host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_DGRAM;
  hints.ai_flags = AI_NUMERICHOST;
  addrinfo* peer = nullptr;
  if (getaddrinfo(numeric_host.c_str(), "9", &hints, &peer) != 0) return std::nullopt;
  const int fd = socket(peer->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  sockaddr_storage own{};
  socklen_t size = sizeof own;
  auto* const name = reinterpret_cast<sockaddr*>(&own);
  std::array<char, NI_MAXHOST> text{};
  const bool is_found =
      fd >= 0 && connect(fd, peer->ai_addr, peer->ai_addrlen) == 0 &&
      getsockname(fd, name, &size) == 0 &&
      getnameinfo(name, size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) == 0;
  if (fd >= 0) close(fd);
  freeaddrinfo(peer);
  return is_found ? std::optional<std::string>(text.data()) : std::nullopt;
}

std::optional<std::string> SourceTowardsJoin(const AgentFlags& flags) {
  // Debian gives a machine's own name a loopback address. That counts only if all names have one.
  std::optional<std::string> loopback;
  bool is_any_elsewhere = false;
  for (const std::string& address : flags.join) {
    const std::vector<std::string> hosts = LookUp(HostOf(address));
    is_any_elsewhere |= hosts.empty();
    for (const std::string& host : hosts) {
      const bool is_ipv6 = host.find(':') != std::string::npos;
      if (is_ipv6 && flags.bound.host != "::") continue;
      std::optional<std::string> source = SourceTowards(host);
      const bool is_local = rpc::IsLocalAddress(JoinHostPort(host, 1));
      if (source.has_value() && !is_local) return source;
      is_any_elsewhere |= !is_local;
      if (is_local && !loopback.has_value()) loopback = source;
    }
  }
  return is_any_elsewhere ? std::nullopt : loopback;
}

}  // namespace

std::optional<std::string> FindOwnHost(const AgentFlags& flags, const v1::FleetState& known) {
  if (!flags.advertise.empty()) return flags.advertise;
  if (!IsWildcard(flags.bound.host)) return flags.bound.host;
  const MachineReport* const own = FindNamed(known.machines(), known.sender());
  std::optional<std::string> towards_peer;
  for (const MachineReport& peer : known.machines()) {
    if (&peer == own) continue;
    std::optional<std::string> source = SourceTowards(HostOf(peer.address()));
    if (own != nullptr && source == HostOf(own->address())) return source;
    if (!towards_peer.has_value() && !rpc::IsLocalAddress(peer.address())) towards_peer = source;
  }
  std::optional<std::string> towards_join = SourceTowardsJoin(flags);
  const bool is_local = towards_join && rpc::IsLocalAddress(JoinHostPort(*towards_join, 1));
  return towards_peer.has_value() && (is_local || !towards_join) ? towards_peer : towards_join;
}

}  // namespace sextant::fleet

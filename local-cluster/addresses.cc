// See addresses.h.
#include "local-cluster/addresses.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <random>

#include "common/base/host_port.h"
#include "common/base/prng.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

constexpr uint16_t kLowest = 15000;
constexpr uint16_t kHighest = 31999;  // Linux hands out 32768 and above by itself

// Not of 127.0.0.0/16, where Linux distributions keep names of their own.
std::string DrawHost(Prng* prng) {
  return Text("127.", prng->Between(1, 254), ".", prng->Between(0, 255), ".",
              prng->Between(1, 254));
}

Prng SeededByChance() {
  return Prng((uint64_t{std::random_device{}()} << 32) | std::random_device{}());
}

absl::Status NoFreePorts(const std::string& host) {
  return absl::UnavailableError(Text("cannot listen on ", host, " (ports up to ", kHighest,
                                     "): is the loopback interface up?"));
}

}  // namespace

bool CanListen(const std::string& address) {
  const std::optional<HostPort> parsed = ParseHostPort(address);
  sockaddr_in name{};
  name.sin_family = AF_INET;
  if (!parsed || inet_pton(AF_INET, parsed->host.c_str(), &name.sin_addr) != 1) return false;
  name.sin_port = htons(parsed->port);
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  const int on = 1;  // as gRPC does: a port in TIME_WAIT counts as free
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const bool can =
      bind(fd, reinterpret_cast<sockaddr*>(&name), sizeof name) == 0 && listen(fd, 1) == 0;
  close(fd);
  return can;
}

absl::StatusOr<std::vector<std::string>> PickAddresses(size_t count) {
  Prng prng = SeededByChance();
  const std::string host = DrawHost(&prng);
  std::vector<std::string> addresses;
  uint64_t port = prng.Between(kLowest, kHighest - 10 * count);
  for (; port <= kHighest && addresses.size() < count; ++port) {
    const std::string address = Text(host, ":", port);
    if (CanListen(address)) addresses.push_back(address);
  }
  if (addresses.size() < count) return NoFreePorts(host);
  return addresses;
}

absl::StatusOr<HostPort> PickPortRange(int count) {
  Prng prng = SeededByChance();
  HostPort first{DrawHost(&prng), kLowest};
  for (int port = kLowest; port <= kHighest; ++port) {
    if (!CanListen(Text(first.host, ":", port))) first.port = static_cast<uint16_t>(port + 1);
    if (port + 1 - first.port == count) return first;
  }
  return NoFreePorts(first.host);
}

absl::Status GiveAddresses(ClusterState* state) {
  ASSIGN_OR_RETURN(const std::vector<std::string> addresses,
                   PickAddresses(2 * state->nodes.size()));
  auto next = addresses.begin();
  for (NodeState& node : state->nodes) {
    if (!state->Owns(node)) continue;
    node.listen = *next++;
    node.metrics = *next++;
  }
  if (state->edge.has_value()) RETURN_IF_ERROR(GiveEdgeAddresses(&*state->edge));
  return AssignListeners(state);
}

absl::Status GiveEdgeAddresses(NodeState* edge) {
  ASSIGN_OR_RETURN(const std::vector<std::string> addresses, PickAddresses(4));
  edge->listen = addresses[0];
  edge->metrics = addresses[1];
  edge->http = addresses[2];
  edge->mysql = addresses[3];
  return absl::OkStatus();
}

absl::Status AssignListeners(ClusterState* state) {
  ASSIGN_OR_RETURN(const std::vector<std::string> addresses,
                   PickAddresses(2 * state->ComputeAddresses().size()));
  auto next = addresses.begin();
  for (NodeState& node : state->nodes) {
    if (!node.is_compute()) continue;
    node.http = *next++;
    node.mysql = *next++;
  }
  return absl::OkStatus();
}

}  // namespace sextant::cli

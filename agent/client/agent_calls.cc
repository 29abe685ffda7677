// See agent_calls.h.
#include "agent/client/agent_calls.h"

#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "common/base/host_port.h"
#include "common/base/text.h"
#include "common/rpc/status.h"
#include "common/rpc/tls.h"
#include "common/rpc/tls_context.h"

namespace sextant::fleet {
namespace {

constexpr absl::Duration kExchangeTimeout = absl::Seconds(3);
constexpr absl::Duration kRequestTimeout = absl::Seconds(30);

template <typename Response, typename Request>
absl::StatusOr<Response> CallAgent(const std::string& address, const char* method,
                                   const Request& request,
                                   absl::Duration timeout = kRequestTimeout) {
  const rpc::StatusQuery<Request, Response> query{method, request, timeout};
  absl::StatusOr<Response> answer = rpc::StatusPoller().PollAll({address}, query)[0].status;
  if (!answer.ok()) return AgentError(address, answer.status());
  return answer;
}

}  // namespace

std::string JoinHostPort(const std::string& host, int port) {
  return host.find(':') == std::string::npos ? Text(host, ":", port) : Text("[", host, "]:", port);
}

absl::StatusOr<std::string> AgentAddress(const std::string& text) {
  const bool is_ipv6 = !text.starts_with('[') && std::ranges::count(text, ':') > 1;
  const bool lacks_port = text.ends_with(']') || text.find(':') == std::string::npos;
  const std::string address = is_ipv6      ? JoinHostPort(text, kAgentPort)
                              : lacks_port ? Text(text, ":", kAgentPort)
                                           : text;
  const bool is_plain = address.find_first_of(" \t/@") == std::string::npos;
  if (is_plain && ParseHostPort(address).value_or(HostPort()).port != 0) return address;
  return absl::InvalidArgumentError(Text("'", text, "' is not HOST or HOST:PORT"));
}

std::vector<std::string> LookUp(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return {};
  std::vector<std::string> hosts;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (getnameinfo(each->ai_addr, each->ai_addrlen, text.data(), text.size(), nullptr, 0,
                    NI_NUMERICHOST) == 0) {
      hosts.emplace_back(text.data());
    }
  }
  freeaddrinfo(found);
  return hosts;
}

std::vector<std::string> ResolveAgents(const std::vector<std::string>& join) {
  if (rpc::IsTlsOn() && rpc::TlsContextInUse()->checks_hosts()) return join;
  std::set<std::string> addresses;
  for (const std::string& address : join) {
    const HostPort named = ParseHostPort(address).value_or(HostPort());
    for (const std::string& host : LookUp(named.host)) {
      addresses.insert(JoinHostPort(host, named.port));
    }
  }
  return {addresses.begin(), addresses.end()};
}

ExchangeQuery ExchangeOf(FleetState own) {
  return {"/sextant.v1.AgentService/Exchange", std::move(own), kExchangeTimeout};
}

absl::Status Reworded(const absl::Status& error, const std::string& message) {
  absl::Status reworded(error.code(), message);
  error.ForEachPayload([&reworded](absl::string_view key, const absl::Cord& value) {
    reworded.SetPayload(key, value);
  });
  return reworded;
}

absl::Status AgentError(const std::string& address, const absl::Status& error) {
  if (absl::IsDeadlineExceeded(error)) {
    return absl::UnavailableError(Text("the agent at ", address, " does not answer in time"));
  }
  // A server of gRPC that shuts down cancels its calls.
  if (absl::IsCancelled(error)) return absl::UnavailableError(Text(address, " is stopping"));
  if (!rpc::MayBeTlsMismatch(error)) return error;
  return Reworded(
      error,
      Text(error.message(),
           ". Both sides need certificates of the same authority that have not expired, or both "
           "need --insecure"));
}

absl::StatusOr<Catalog> OfferPlan(const std::string& address, const Catalog& plan) {
  return CallAgent<Catalog>(address, "/sextant.v1.AgentService/OfferPlan", plan);
}

absl::StatusOr<v1::Programs> UsePrograms(const std::string& address,
                                         const v1::UseProgramsRequest& request) {
  return CallAgent<v1::Programs>(address, "/sextant.v1.AgentService/UsePrograms", request);
}

absl::Status Restart(const std::string& address, const v1::RestartRequest& request) {
  return CallAgent<v1::RestartResponse>(address, "/sextant.v1.AgentService/Restart", request)
      .status();
}

absl::Status SetRunning(const std::string& address, const v1::SetRunningRequest& request) {
  return CallAgent<v1::RestartResponse>(address, "/sextant.v1.AgentService/SetRunning", request)
      .status();
}

absl::StatusOr<v1::SignResponse> Sign(const std::string& address, const v1::SignRequest& request) {
  return CallAgent<v1::SignResponse>(address, "/sextant.v1.AgentService/Sign", request,
                                     kExchangeTimeout);
}

absl::Status UseAuthority(const std::string& address, const v1::UseAuthorityRequest& request) {
  return CallAgent<v1::UseAuthorityResponse>(address, "/sextant.v1.AgentService/UseAuthority",
                                             request)
      .status();
}

absl::Status ProbeFolder(const std::string& address, const v1::ProbeFolderRequest& request) {
  return CallAgent<v1::ProbeFolderResponse>(address, "/sextant.v1.AgentService/ProbeFolder",
                                            request)
      .status();
}

}  // namespace sextant::fleet

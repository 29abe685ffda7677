// Where agents are, and the calls of their service.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/core/catalog.h"
#include "common/rpc/status_poller.h"

namespace sextant::fleet {

inline constexpr int kAgentPort = 7000;

// HOST:PORT of HOST or HOST:PORT. INVALID_ARGUMENT: it is neither.
absl::StatusOr<std::string> AgentAddress(const std::string& text);
std::string JoinHostPort(const std::string& host, int port);

// The numeric addresses of a host; none if its name is not known now. It may block.
std::vector<std::string> LookUp(const std::string& host);
// The addresses to ask for the agents of `join`: every one that a name has. If certificates are
// checked by host name, the names stay.
std::vector<std::string> ResolveAgents(const std::vector<std::string>& join);

using ExchangeQuery = rpc::StatusQuery<FleetState, FleetState>;
ExchangeQuery ExchangeOf(FleetState own);

// An error names the address, and says what to check if the two sides may disagree about TLS.
absl::Status AgentError(const std::string& address, const absl::Status& error);

// `error` with another message, and with what else it carries.
absl::Status Reworded(const absl::Status& error, const std::string& message);

absl::StatusOr<Catalog> OfferPlan(const std::string& address, const Catalog& plan);
absl::StatusOr<v1::Programs> UsePrograms(const std::string& address,
                                         const v1::UseProgramsRequest& request);
absl::Status Restart(const std::string& address, const v1::RestartRequest& request);
absl::Status SetRunning(const std::string& address, const v1::SetRunningRequest& request);
absl::StatusOr<v1::SignResponse> Sign(const std::string& address, const v1::SignRequest& request);
absl::Status UseAuthority(const std::string& address, const v1::UseAuthorityRequest& request);
absl::Status ProbeFolder(const std::string& address, const v1::ProbeFolderRequest& request);

}  // namespace sextant::fleet

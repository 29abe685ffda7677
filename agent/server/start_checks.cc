// See start_checks.h.
#include "agent/server/start_checks.h"

#include <ctime>
#include <iostream>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "agent/client/agent_calls.h"
#include "agent/client/remote_cluster.h"
#include "agent/core/access.h"
#include "agent/core/records.h"
#include "agent/server/credentials.h"
#include "agent/server/machine_folder.h"
#include "agent/server/own_address.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/rpc/config_file.h"
#include "common/rpc/status.h"
#include "local-cluster/programs.h"

namespace sextant::fleet {
namespace {

constexpr absl::Duration kMostClockDifference = absl::Minutes(5);
constexpr absl::Duration kFirstExchangeTimeout = absl::Seconds(2);

// OpenSSL checks certificates by std::time.
absl::Status CheckClock(const FleetState& answer) {
  const absl::Duration ahead = absl::Seconds(std::time(nullptr) - answer.clock());
  if (answer.clock() == 0 || absl::AbsDuration(ahead) <= kMostClockDifference) {
    return absl::OkStatus();
  }
  return absl::UnavailableError(
      Text("the clock of this machine is ", absl::FormatDuration(absl::AbsDuration(ahead)),
           ahead > absl::ZeroDuration() ? " ahead of" : " behind", " that of ", answer.sender(),
           ": correct the wrong one, and start again"));
}

// A server would refuse its file at every start, but only in its own log.
absl::Status CheckConfigKeys(const std::string& path, const std::string& program) {
  if (path.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::string text, file::Read(path));
  const absl::StatusOr<std::vector<rpc::ConfigEntry>> entries = rpc::ParseConfig(std::move(text));
  if (!entries.ok())
    return absl::InvalidArgumentError(Text(path, ": ", entries.status().message()));
  ASSIGN_OR_RETURN(const std::set<std::string> known, cli::VariablesOf(program));
  for (const rpc::ConfigEntry& entry : *entries) {
    if (known.contains(rpc::EnvironmentName(entry.key))) continue;
    return absl::InvalidArgumentError(Text(path, ": unknown key \"", entry.key, "\" (line ",
                                           entry.line, "); ", program, " --help lists the keys"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckServerConfigs(const AgentFlags& flags, const std::string& folder) {
  ASSIGN_OR_RETURN(const cli::Binaries programs, cli::FindBinaries(folder));
  RETURN_IF_ERROR(CheckConfigKeys(flags.storage_config, programs.storage_node));
  RETURN_IF_ERROR(CheckConfigKeys(flags.compute_config, programs.compute_node));
  return CheckConfigKeys(flags.edge_config, programs.edge_node());
}

absl::Status CheckNewMachineFits(const AgentFlags& flags) {
  if (!IsNewMachineFolder(flags.dir)) return absl::OkStatus();
  if (flags.join.empty()) return absl::InvalidArgumentError(kNeedsJoin);
  if (!FindOwnHost(flags, {}).has_value()) {
    return absl::InvalidArgumentError(Text("no address or no route is known for --join ",
                                           absl::StrJoin(flags.join, ","),
                                           ": check the names, or give --advertise"));
  }
  RETURN_IF_ERROR(MakeMachineFolder(flags.dir));
  ASSIGN_OR_RETURN(const rpc::TlsFiles tls, PrepareCredentials(flags, flags.dir));
  rpc::SilenceGrpc();
  RETURN_IF_ERROR(rpc::UseTls(tls));
  v1::KnownCluster known;
  known.mutable_join()->Assign(flags.join.begin(), flags.join.end());
  // The error of a service would be only in the journal.
  if (flags.installs_service) RETURN_IF_ERROR(AskBeforeJoining(known).status());
  RemoteCluster cluster(std::move(known), "");
  if (const absl::Status reached = cluster.Refresh(); !reached.ok()) {
    // It may be the first machine.
    if (rpc::MayBeTlsMismatch(reached)) std::cerr << "warning: " << reached.message() << "\n";
    return absl::OkStatus();
  }
  MachineReport own;
  own.set_name(FirstNameOf(flags));
  own.set_zone(flags.zone);
  own.set_takes_compute_nodes(!flags.has_no_compute || flags.storage_nodes > 0);
  RETURN_IF_ERROR(CheckMayJoin(cluster.catalog(), own));
  const MachineReport* const namesake = FindNamed(cluster.machines(), own.name());
  if (namesake == nullptr) return absl::OkStatus();
  const auto answer = rpc::StatusPoller().PollAll({namesake->address()}, ExchangeOf({}))[0].status;
  if (!answer.ok() || answer->sender() != own.name()) return absl::OkStatus();
  return absl::FailedPreconditionError(Text("the machine at ", namesake->address(),
                                            " is already called ", own.name(),
                                            ": give another --name"));
}

absl::StatusOr<FleetState> AskBeforeJoining(const v1::KnownCluster& known) {
  std::vector<std::string> addresses = ResolveAgents({known.join().begin(), known.join().end()});
  for (const MachineReport& peer : known.state().machines()) addresses.push_back(peer.address());
  ExchangeQuery query = ExchangeOf({});
  query.timeout = kFirstExchangeTimeout;
  // One agent with the same time is enough, because the clock of another may be the wrong one.
  std::optional<FleetState> agreed;
  absl::Status wrong_clock, revoked;
  rpc::StatusPoller().PollEach(addresses, query, [&](const rpc::Answer<FleetState>& answer) {
    if (absl::IsUnauthenticated(answer.status.status())) revoked = answer.status.status();
    if (!answer.status.ok()) return false;
    const absl::Status clock = CheckClock(*answer.status);
    wrong_clock.Update(clock);
    if (clock.ok()) agreed = *answer.status;
    return clock.ok() && (agreed->stamp().cluster() != 0 || !SignersOf(*agreed).empty());
  });
  if (agreed.has_value()) return *std::move(agreed);
  if (!revoked.ok()) return absl::FailedPreconditionError(revoked.message());
  RETURN_IF_ERROR(wrong_clock);
  return FleetState();
}

}  // namespace sextant::fleet

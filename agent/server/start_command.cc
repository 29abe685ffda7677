// See start_command.h.
#include "agent/server/start_command.h"

#include <spdlog/spdlog.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <iostream>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "agent/client/message_file.h"
#include "agent/client/remote_cluster.h"
#include "agent/server/agent.h"
#include "agent/server/credentials.h"
#include "agent/server/own_address.h"
#include "agent/server/service_unit.h"
#include "agent/server/start_checks.h"
#include "common/args/command.h"
#include "common/auth/certificate.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/rpc/checked_tls.h"
#include "common/rpc/log_queue.h"
#include "common/rpc/server_watchdog.h"
#include "common/rpc/tls_context.h"
#include "local-cluster/local_cluster.h"
#include "local-cluster/programs.h"

namespace sextant::fleet {
namespace {

// Servers have flags of the same names, with other meanings. They inherit all other variables.
std::vector<std::string> VariablesOfAgent(const args::Command& app) {
  std::vector<std::string> names = cli::CommandVariables();
  names.emplace_back("NOTIFY_SOCKET");
  for (const args::Option* option : app.get_options()) {
    if (!option->get_envname().empty()) names.push_back(option->get_envname());
  }
  return names;
}

absl::Status RunInBackground(std::vector<std::string> command, const AgentFlags& flags) {
  {
    ASSIGN_OR_RETURN(const auto folder, MachineFolder::Open(flags));
    RETURN_IF_ERROR(PrepareCredentials(flags, flags.dir).status());
  }
  std::error_code error;
  command[0] = std::filesystem::read_symlink("/proc/self/exe", error);
  std::erase(command, "--background");
  cli::NodeState agent{.name = "agent"};
  const std::string log = cli::LogPath(flags.dir, agent.name);
  const uint64_t log_begin = cli::SizeOfLog(log);
  ASSIGN_OR_RETURN(agent.process, cli::Launch({.command = std::move(command), .log_file = log}));
  RETURN_IF_ERROR(cli::AwaitReady(flags.dir, agent, absl::Now() + absl::Minutes(1), log_begin));
  std::cout << "the agent runs; its log is " << log << ", and `kill " << agent.process.pid
            << "` stops it and its nodes\n";
  return absl::OkStatus();
}

// Returns only with an error. The servers stay children of this process.
absl::Status BecomeProgram(const std::string& programs, char** argv) {
  ASSIGN_OR_RETURN(const cli::Binaries next, cli::FindBinaries(programs));
  // The next agent needs to know which programs are meant if no folder is named.
  if (const absl::StatusOr<cli::Binaries> usual = cli::FindBinaries(); usual.ok()) {
    setenv("SEXTANT_BIN_DIR", usual->folder.c_str(), /*overwrite=*/0);
  }
  const std::string path = next.folder + "/sextant";
  rpc::FlushLog();
  execv(path.c_str(), argv);
  return file::Error("run", path, errno);
}

absl::Status CheckStorageFolders(const MachineSetup& setup, const std::string& machine) {
  const std::string next =
      cli::DataPath(setup.dir, StorageNodeName(machine, setup.flags.storage_nodes.value_or(0)));
  std::error_code error;
  if (!std::filesystem::exists(next + "/SEXTANT", error)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text(next,
           " holds a storage node that would not be started: raise --storage-nodes, or "
           "replace its segments and delete the folder"));
}

// CANCELLED: a stop signal has come.
absl::StatusOr<std::string> AwaitOwnHost(const AgentFlags& flags, const FleetState& saved) {
  for (bool is_first = true;; is_first = false) {
    if (std::optional<std::string> host = FindOwnHost(flags, saved)) return *std::move(host);
    if (is_first) {
      spdlog::warn(
          "waiting for a route to a known machine or to a name of --join; --advertise avoids "
          "that{}",
          rpc::Fields("join", absl::StrJoin(flags.join, ",")));
    }
    if (rpc::AwaitStopSignal(absl::Seconds(1)).has_value()) return absl::CancelledError();
  }
}

absl::Status UseCredentials(const rpc::TlsFiles& files, const std::string& host) {
  RETURN_IF_ERROR(rpc::UseCheckedTls(files, host));
  if (!rpc::IsTlsOn() || !rpc::TlsContextInUse()->checks_hosts() ||
      auth::IsCertificateFor(files.cert, host)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      Text("other machines would reach this one as ", host, ", but ", files.cert,
           " is not valid for that: give --advertise with one of ",
           absl::StrJoin(auth::HostsOfCertificate(files.cert), ", ")));
}

absl::StatusOr<v1::KnownCluster> KnownClusterOf(const MachineSetup& setup) {
  v1::KnownCluster known;
  const absl::Status read = ReadMessageFile(KnownClusterPath(setup.dir), &known);
  if (!absl::IsNotFound(read)) RETURN_IF_ERROR(read);
  known.set_format(kMessageFileFormat);
  known.mutable_join()->Assign(setup.flags.join.begin(), setup.flags.join.end());
  if (known.join().empty() && known.state().stamp().cluster() == 0) {
    return absl::InvalidArgumentError(kNeedsJoin);
  }
  known.set_tls_ca(setup.tls.ca);
  known.set_tls_cert(setup.tls.cert);
  return known;
}

// The files may be those of another machine, and its removal would revoke them.
absl::Status CheckHolder(const MachineSetup& setup, const std::string& machine) {
  const auth::Holder holder = HolderOfFile(setup.tls.cert);
  if (holder.kind != auth::Holder::Kind::kMachine || holder.name == machine)
    return absl::OkStatus();
  return absl::InvalidArgumentError(Text(setup.tls.cert, " is the certificate of ", holder.name,
                                         ", not of ", machine,
                                         ": delete it, and give --token-file with a new token"));
}

// A machine that gets its certificate here makes no lasting connection with its token.
absl::Status PrepareToJoin(const MachineSetup& setup, const v1::KnownCluster& known,
                           const std::string& machine, const std::string& host) {
  const bool has_token = HolderOfFile(setup.tls.cert).kind == auth::Holder::Kind::kToken;
  if (!has_token && known.state().stamp().cluster() != 0) return absl::OkStatus();
  ASSIGN_OR_RETURN(const FleetState cluster, AskBeforeJoining(known));
  if (!has_token || !Certifier(&setup).Renew(cluster, machine, host).ok()) return absl::OkStatus();
  return UseCredentials(setup.tls, host);
}

// So that the next program does not find the signal that has ended this one.
void DiscardStopSignal() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  const timespec no_time{};
  sigtimedwait(&signals, nullptr, &no_time);
}

absl::StatusOr<Agent::Ending> RunUntilStopped(const MachineSetup& setup, MachineFolder* folder) {
  ASSIGN_OR_RETURN(v1::KnownCluster known, KnownClusterOf(setup));
  ASSIGN_OR_RETURN(const std::string host, AwaitOwnHost(setup.flags, known.state()));
  RETURN_IF_ERROR(UseCredentials(setup.tls, host));
  RETURN_IF_ERROR(PrepareToJoin(setup, known, folder->state().name(), host));
  const rpc::ServerWatchdog watchdog({.folder = setup.dir});
  Agent agent(setup, folder, std::move(known), host);
  RETURN_IF_ERROR(agent.Start());
  rpc::WaitForStopSignal({folder->path()});
  const Agent::Ending ending = agent.ending();
  spdlog::info(ending == Agent::Ending::kStop ? "agent is stopping" : "agent is restarting");
  if (ending != Agent::Ending::kStop) DiscardStopSignal();
  RETURN_IF_ERROR(agent.Stop(ending));
  return ending;
}

absl::Status RunAgent(MachineSetup setup, char** argv) {
  rpc::PrepareServerProcess();
  ASSIGN_OR_RETURN(const std::unique_ptr<MachineFolder> folder, MachineFolder::Open(setup.flags));
  const v1::MachineState machine = folder->state();
  setup.dir = folder->path();
  setup.flags.log.node = machine.name();
  RETURN_IF_ERROR(rpc::SetUpLogging(setup.flags.log));
  ASSIGN_OR_RETURN(const cli::Binaries programs, cli::FindBinaries(machine.programs()));
  RETURN_IF_ERROR(cli::CheckReleaseOf(programs));
  std::error_code error;
  if (!machine.programs().empty() &&
      !std::filesystem::equivalent("/proc/self/exe", programs.folder + "/sextant", error)) {
    return BecomeProgram(machine.programs(), argv);
  }
  RETURN_IF_ERROR(CheckStorageFolders(setup, machine.name()));
  ASSIGN_OR_RETURN(setup.tls, PrepareCredentials(setup.flags, setup.dir));
  RETURN_IF_ERROR(CheckHolder(setup, machine.name()));
  Agent::Ending ending = Agent::Ending::kNewCredentials;
  while (ending == Agent::Ending::kNewCredentials) {
    ASSIGN_OR_RETURN(ending, RunUntilStopped(setup, folder.get()));
  }
  if (ending == Agent::Ending::kStop) return absl::OkStatus();
  return BecomeProgram(folder->state().programs(), argv);
}

absl::Status Start(const args::Command& app, AgentFlags flags, int argc, char** argv) {
  RETURN_IF_ERROR(CheckAgentFlags(&flags));
  ASSIGN_OR_RETURN(std::vector<AdoptedServer> adopted, ReadAdoptedServers(flags));
  if (flags.installs_service) RETURN_IF_ERROR(CheckMayInstallService(flags));
  if (flags.installs_service || flags.runs_in_background) {
    RETURN_IF_ERROR(CheckServerConfigs(flags));
    RETURN_IF_ERROR(CheckNewMachineFits(flags));
  }
  if (flags.installs_service) {
    RETURN_IF_ERROR(InstallService(app, flags));
    std::cout << "the service sextant runs; `journalctl --unit sextant` shows its log\n";
    return absl::OkStatus();
  }
  if (flags.runs_in_background) return RunInBackground({argv, argv + argc}, flags);
  return RunAgent({.flags = std::move(flags),
                   .adopted = std::move(adopted),
                   .own_variables = VariablesOfAgent(app)},
                  argv);
}

}  // namespace

int RunStartCommand(int argc, char** argv) {
  args::Command app(kStartHelp, "sextant start");
  AgentFlags flags;
  AddAgentFlags(&app, &flags);
  if (const auto exit_code = rpc::ParseFlags(&app, argc - 1, argv + 1)) return *exit_code;
  const absl::Status status = Start(app, std::move(flags), argc, argv);
  if (status.ok() || absl::IsCancelled(status)) return 0;
  rpc::StandardErrorQueue().Add(
      Text("sextant start: ", PrintableLines(View(status.message())), "\n"));
  // systemd does not start the service again after these.
  const bool needs_operator = absl::IsInvalidArgument(status) || absl::IsFailedPrecondition(status);
  return needs_operator ? rpc::kExitUsage : rpc::kExitFailure;
}

void DescribeStartCommand(args::Command* app) {
  static AgentFlags unused;  // lives as long as the options that refer to it
  AddAgentFlags(app->add_subcommand("start", kStartHelp), &unused);
}

}  // namespace sextant::fleet

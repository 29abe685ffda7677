// See machine_processes.h.
#include "agent/local/machine_processes.h"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/run/poll.h"
#include "local-cluster/accounts.h"
#include "local-cluster/addresses.h"
#include "local-cluster/launch_command.h"

namespace sextant::cli {
namespace {

namespace fs = std::filesystem;

// The subfolder of `dir` in which the process runs; empty if it runs elsewhere.
std::string MachineOfProcess(ProcessId process, const std::string& dir) {
  std::error_code error;
  const fs::path folder = fs::read_symlink(Text("/proc/", process.pid, "/cwd"), error);
  return fs::equivalent(folder.parent_path(), dir, error) ? folder.filename().string() : "";
}

// A copy of the folder has the same addresses and the same catalog. If both ran, their agents would
// form one cluster.
absl::Status CheckAddressesAreOwn(const MachineList& list,
                                  const std::vector<MachineProcess>& running) {
  for (const LocalMachine& machine : list.members()) {
    const bool runs = FindProcess(running, machine.name, kAgentName).pid != 0;
    if (runs || CanListen(machine.listen)) continue;
    return absl::FailedPreconditionError(
        Text("another program listens at ", machine.listen, ", the address of ", machine.name,
             ". If it runs in a copy of this folder, stop that cluster first"));
  }
  return absl::OkStatus();
}

absl::Status MakeAgentFolder(const MachineList& list, const LocalMachine& machine) {
  const std::string folder = list.FolderOf(machine);
  for (const std::string& each : {list.dir + "/logins", folder, folder + "/logs"}) {
    RETURN_IF_ERROR(file::MakePrivateDirectory(each));
  }
  std::error_code error;
  fs::create_directory_symlink("../logins", folder + "/logins", error);
  if (error && error != std::errc::file_exists) return CannotUse("write in", folder, error);
  fs::remove(ReadyPath(folder, kAgentName), error);  // if it stays, its pid will not match
  return absl::OkStatus();
}

absl::StatusOr<ProcessId> LaunchAgent(const MachineList& list, const LocalMachine& machine,
                                      const std::string& log_level) {
  ASSIGN_OR_RETURN(const Binaries binaries, FindBinaries());
  const std::string folder = list.FolderOf(machine);
  std::error_code error;  // Launch reports the empty path
  LaunchOptions launch{
      .command = {fs::read_symlink("/proc/self/exe", error), "start"},
      .log_file = LogPath(folder, kAgentName),
      .drop_environment = CommandVariables(),
      .add_environment = {"SEXTANT_BIN_DIR=" + AbsoluteFolderPath(binaries.folder).string()},
      .directory = folder};
  launch.drop_environment.emplace_back("SEXTANT_BIN_DIR");
  const auto add = [&launch](const char* flag, const std::string& value) {
    if (!value.empty()) launch.command.insert(launch.command.end(), {flag, value});
  };
  add("--name", machine.name);
  add("--zone", machine.zone);
  add("--host-id", machine.name);
  add("--dir", folder);
  add("--listen", machine.listen);
  add("--http-listen", machine.http);
  add("--mysql-listen", machine.mysql);
  add("--join", absl::StrJoin(AgentAddressesOf(list.members()), ","));
  add("--log-level", log_level);
  add("--token-file", list.is_secure ? list.tls_folder() + "/token" : "");
  if (!list.is_secure) launch.command.emplace_back("--insecure");
  if (!list.has_edges) launch.command.emplace_back("--no-edge");
  SetOwnerOnly(!list.is_secure && AdmitsOnlyOwner(list.dir), &launch);
  return Launch(launch);
}

struct StateChange {
  int signal;
  const char* did;
};
StateChange ChangeTo(ProcessState state) {
  if (state == ProcessState::kStopped) return {SIGKILL, "killed"};
  if (state == ProcessState::kPaused) return {SIGSTOP, "paused"};
  return {SIGCONT, "resumed"};
}

}  // namespace

std::vector<MachineProcess> ProcessesOfMachines(const std::string& dir) {
  std::vector<MachineProcess> processes;
  for (const auto& [id, command] : FindCommands("start")) {
    const std::string machine = MachineOfProcess(id, dir);
    if (machine.empty() || machine != ValueOfFlag(command, "--name")) continue;
    processes.push_back({id, machine, kAgentName});
  }
  for (const auto& [id, command] : FindCommands("--ready-file")) {
    const std::string machine = MachineOfProcess(id, dir);
    if (!machine.empty()) processes.push_back({id, machine, ValueOfFlag(command, "--node-name")});
  }
  return processes;
}

ProcessId FindProcess(const std::vector<MachineProcess>& processes, const std::string& machine,
                      const std::string& node) {
  for (const MachineProcess& process : processes) {
    if (process.machine == machine && process.node == node) return process.id;
  }
  return {};
}

absl::StatusOr<std::vector<NodeOutcome>> StartAgents(const MachineList& list,
                                                     const LocalMachines& machines,
                                                     const std::string& log_level,
                                                     run::Deadline deadline) {
  struct Started {
    std::string folder;
    uint64_t log_begin;
    ProcessId agent;
  };
  const std::vector<MachineProcess> running = ProcessesOfMachines(list.dir);
  RETURN_IF_ERROR(CheckAddressesAreOwn(list, running));
  std::vector<NodeOutcome> outcomes;
  std::vector<Started> started;
  for (const LocalMachine& machine : machines) {
    const std::string &name = machine.name, folder = list.FolderOf(machine);
    const ProcessState before = StateOf(FindProcess(running, name, kAgentName));
    if (before == ProcessState::kPaused) {
      outcomes.push_back(
          {name, Text("is paused: `sextant cluster resume ", name, "` wakes it"), /*is_ok=*/false});
    }
    if (before == ProcessState::kRunning) outcomes.push_back({name, "was running already"});
    if (before != ProcessState::kStopped) continue;
    RETURN_IF_ERROR(MakeAgentFolder(list, machine));
    const uint64_t log_begin = SizeOfLog(LogPath(folder, kAgentName));
    ASSIGN_OR_RETURN(const ProcessId agent, LaunchAgent(list, machine, log_level));
    started.push_back({folder, log_begin, agent});
    outcomes.push_back({name, "started"});
  }
  for (const auto& [folder, log_begin, agent] : started) {
    RETURN_IF_ERROR(
        AwaitReady(folder, {.name = kAgentName, .process = agent}, deadline, log_begin));
  }
  // With their ids, machines stay removed even if their folders are deleted.
  ASSIGN_OR_RETURN(const MachineList with_ids, LoadMachineList(list.dir));
  RETURN_IF_ERROR(SaveMachineList(with_ids));
  return outcomes;
}

std::vector<NodeOutcome> StopAgents(const MachineList& list, absl::Duration grace) {
  const run::Deadline deadline = absl::Now() + grace;
  const std::vector<MachineProcess> running = ProcessesOfMachines(list.dir);
  for (const MachineProcess& process : running) {
    const bool has_agent = FindProcess(running, process.machine, kAgentName).pid != 0;
    const bool is_left_to_agent = has_agent && process.node != kAgentName;
    (is_left_to_agent ? Signal(process.id, SIGCONT) : AskToStop(process.id)).IgnoreError();
  }
  std::map<std::string, Ending> endings;  // the worst of each machine
  const auto await_all = [&](const std::vector<MachineProcess>& processes) {
    for (const MachineProcess& process : processes) {
      Ending& worst = endings[process.machine];
      worst = std::max(worst, AwaitStop(process.id, deadline - absl::Now()));
    }
  };
  await_all(running);
  await_all(ProcessesOfMachines(list.dir));  // an agent may have started one before it was killed
  std::vector<NodeOutcome> outcomes;
  for (const LocalMachine& machine : list.machines) {
    if (endings.contains(machine.name)) {
      outcomes.push_back(OutcomeOfStop(machine.name, endings[machine.name]));
    } else if (!machine.is_removed) {
      outcomes.push_back({machine.name, "was stopped"});
    }
  }
  return outcomes;
}

std::vector<NodeOutcome> BringMachinesTo(ProcessState wanted, const MachineList& list,
                                         const LocalMachines& machines) {
  const StateChange change = ChangeTo(wanted);
  // A dying process has no command line any more, but may still have its ports.
  std::map<pid_t, MachineProcess> seen;
  std::set<std::string> ran, signalled, unsettled;
  // An agent may start another server before its signal arrives.
  run::PollUntil(absl::Seconds(10), absl::Milliseconds(5), [&] {
    unsettled.clear();
    const auto is_pending = [wanted](const MachineProcess& process) {
      const ProcessState state = StateOf(process.id);
      return state != wanted && state != ProcessState::kStopped;
    };
    for (const MachineProcess& process : ProcessesOfMachines(list.dir)) {
      if (std::ranges::count(machines, process.machine, &LocalMachine::name) == 0) continue;
      seen[process.id.pid] = process;
      ran.insert(process.machine);
      if (!is_pending(process)) continue;
      Signal(process.id, change.signal).IgnoreError();
      signalled.insert(process.machine);
      unsettled.insert(process.machine);
    }
    for (const auto& [pid, process] : seen) {
      if (is_pending(process)) unsettled.insert(process.machine);
    }
    return unsettled.empty();
  });
  std::vector<NodeOutcome> outcomes;
  for (const LocalMachine& machine : machines) {
    const std::string& name = machine.name;
    if (unsettled.contains(name)) {
      outcomes.push_back({name, Text("is not ", ToString(wanted), " yet"), /*is_ok=*/false});
    } else if (signalled.contains(name)) {
      outcomes.push_back({name, change.did});
    } else if (ran.contains(name) || wanted == ProcessState::kStopped) {
      outcomes.push_back({name, Text("was ", ToString(wanted))});
    } else {
      outcomes.push_back({name, "is not running", /*is_ok=*/false});
    }
  }
  return outcomes;
}

}  // namespace sextant::cli

// See harness.h.
#include "fault/cluster/harness.h"

#include <algorithm>
#include <csignal>
#include <map>

#include "common/base/message_parts.h"
#include "common/base/prng.h"
#include "common/base/status.h"
#include "common/run/poll.h"
#include "local-cluster/local_cluster.h"

namespace sextant::fault {

using cli::ProcessState;

std::vector<Harness::Server> Harness::Named(const Names& names) const {
  std::vector<Server> servers = Servers();
  std::erase_if(servers, [&](const Server& s) { return std::ranges::count(names, s.name) == 0; });
  return servers;
}

Names Harness::Running() const {
  std::set<std::string> names;
  for (const Server& server : Servers()) {
    if (server.must_run && !IsEndExpected(server.name)) names.insert(server.name);
  }
  return {names.begin(), names.end()};
}

absl::Status Harness::Launch(const std::string& name, const cli::LaunchOptions& launch,
                             cli::ProcessId* process) {
  const std::lock_guard lock(launch_mutex_);
  if (is_ended_) return absl::CancelledError("the run was ended");
  ASSIGN_OR_RETURN(*process, cli::Launch(launch));
  ExpectRunning(name);
  return absl::OkStatus();
}

absl::Status Harness::BringListedTo(ProcessState wanted,
                                    const std::function<std::vector<Server>()>& list) {
  const int signal = wanted == ProcessState::kStopped  ? SIGKILL
                     : wanted == ProcessState::kPaused ? SIGSTOP
                                                       : SIGCONT;
  // A dying process may no longer be listed while it still has its ports.
  std::map<pid_t, cli::ProcessId> signalled;
  const auto is_settled = [wanted](const auto& entry) {
    return cli::WaitForExit(entry.second, absl::ZeroDuration()) ||
           cli::StateOf(entry.second) == wanted;
  };
  // An agent may start another server before its signal arrives, so the list is read again.
  for (run::Poll poll(absl::Seconds(60), absl::Milliseconds(2)); poll.Next();) {
    bool is_done = std::ranges::all_of(signalled, is_settled);
    for (const Server& server : list()) {
      const ProcessState state = cli::StateOf(server.process);
      if (state == wanted) continue;
      if (state == ProcessState::kStopped && server.must_run) {
        return absl::InternalError(Text(server.name, " is not running"));
      }
      if (!cli::Signal(server.process, signal).ok()) continue;
      signalled[server.process.pid] = server.process;
      is_done = false;
    }
    if (is_done) return absl::OkStatus();
  }
  return absl::DeadlineExceededError(Text("not all servers are ", cli::ToString(wanted)));
}

absl::Status Harness::Kill(const Names& names) {
  for (const std::string& name : names) {
    if (Named({name}).empty()) return absl::NotFoundError(Text("there is no server ", name));
    ExpectEnd(name);
  }
  return BringTo(ProcessState::kStopped, names);
}

size_t Harness::EndServers() {
  const std::lock_guard lock(launch_mutex_);
  is_ended_ = true;
  Names names;
  for (const Server& server : Servers()) {
    if (cli::StateOf(server.process) != ProcessState::kStopped) names.push_back(server.name);
  }
  BringTo(ProcessState::kStopped, names).IgnoreError();
  return names.size();
}

std::string Harness::DescribeEnd(const Server& server) const {
  if (!server.must_run || IsEndExpected(server.name)) return "";
  if (!cli::WaitForExit(server.process, absl::ZeroDuration())) return "";
  return Text(server.name, " exited unexpectedly:\n", cli::LogTail(server.folder, server.node));
}

absl::Status Harness::CheckProcesses() const {
  for (const Server& server : Servers()) {
    if (const std::string end = DescribeEnd(server); !end.empty()) return absl::InternalError(end);
  }
  return absl::OkStatus();
}

Names Harness::TakeUnexpectedEnds() {
  Names ends;
  for (const Server& server : Servers()) {
    std::string end = DescribeEnd(server);
    if (end.empty()) continue;
    ends.push_back(std::move(end));
    ExpectEnd(server.name);
  }
  return ends;
}

absl::Status Harness::Await(absl::Duration timeout, absl::Duration interval,
                            const std::function<absl::Status()>& check) const {
  absl::Status status;
  for (run::Poll poll(timeout, interval); poll.Next();) {
    status = check();
    if (status.ok()) return status;
    RETURN_IF_ERROR(CheckProcesses());
  }
  return absl::DeadlineExceededError(Text("after ", WholeSeconds(timeout), ": ", status.message()));
}

absl::Status Harness::MakeLinks(bool by_host) {
  ASSIGN_OR_RETURN(std::unique_ptr<Relay> relay, Relay::Start());
  links_ = std::make_unique<Links>(std::move(relay), by_host);
  return absl::OkStatus();
}

absl::Status Harness::SetLinks(const Names& names, const Names& others, const LinkFault& fault) {
  const std::vector<Server> far = Named(others);
  for (const Server& one : Named(names)) {
    for (const Server& other : far) RETURN_IF_ERROR(links_->Set(one.listen, other.listen, fault));
  }
  return absl::OkStatus();
}

absl::Status Harness::CutPower(const Names& names, const Names& disks) {
  if (CachedImages* const caches = disks_->caches()) {
    caches->CutPower(disks);
    return Kill(names);
  }
  // The servers are paused first, because a sync that is under way when its file system shuts down
  // may report success, and a machine without power acknowledges nothing.
  RETURN_IF_ERROR(Pause(names));
  // The files that list the servers may be on those disks.
  const std::vector<Server> paused = Named(names);
  for (const std::string& disk : disks) RETURN_IF_ERROR(disks_->CutPower(disk));
  down_.insert(names.begin(), names.end());
  return BringListedTo(ProcessState::kStopped, [&] { return std::vector(paused); });
}

absl::Status Harness::RestorePower(const Names& disks, uint64_t seed) {
  Prng prng(seed);
  for (const std::string& disk : disks) RETURN_IF_ERROR(disks_->RestorePower(disk, prng.Next()));
  return absl::OkStatus();
}

}  // namespace sextant::fault

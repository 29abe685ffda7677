// See supervisor.h.
#include "agent/server/supervisor.h"

#include <spdlog/spdlog.h>
#include <sys/stat.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <utility>

#include "agent/server/server_log.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/process/child_exit.h"
#include "common/rpc/logging.h"
#include "common/run/clock.h"
#include "local-cluster/programs.h"

namespace sextant::fleet {
namespace {

namespace fs = std::filesystem;

constexpr absl::Duration kStopGrace = absl::Seconds(10);
constexpr absl::Duration kStartingFor = absl::Seconds(5);
constexpr absl::Duration kStableAfter = absl::Minutes(1);

}  // namespace

Supervisor::Supervisor(std::string dir, bool forwards_logs)
    : dir_(std::move(dir)), forwards_logs_(forwards_logs) {
  for (const auto& [id, command] : cli::FindCommands("--ready-file")) {
    // As that process sees the path, which may be in another mount namespace.
    const fs::path ready =
        Text("/proc/", id.pid, "/root", cli::ValueOfFlag(command, "--ready-file"));
    std::error_code error;
    if (!fs::equivalent(ready.parent_path(), dir_ + "/run", error)) continue;
    processes_[ready.stem().string()].id = id;
    spdlog::info("a server is still running{}",
                 rpc::Fields("server", ready.stem().string(), "pid", id.pid));
  }
}

void Supervisor::Reconcile(const std::vector<ServerSpec>& wanted) {
  const std::lock_guard lock(mutex_);
  const Instant now = run::Now();
  for (auto& [key, process] : processes_) process.wanted.reset();
  for (const ServerSpec& spec : wanted) {
    if (spec.server.is_held()) continue;
    Process& process = processes_[spec.key];
    process.wanted = spec;
    if (process.log_file.empty()) process.forwarded = cli::SizeOfLog(spec.launch.log_file);
    process.log_file = spec.launch.log_file;
  }
  for (auto& [key, process] : processes_) {
    const bool has_ended =
        process.id.pid != 0 && cli::StateOf(process.id) == cli::ProcessState::kStopped;
    Forward(&process);
    if (has_ended) {
      NoteExit(&process, now);
      continue;  // the next plan may give it other ports
    }
    if (process.wanted.has_value()) RotateLog(process.wanted->launch.log_file);
    if (process.id.pid == 0) {
      if (process.wanted.has_value() && now >= process.next_start) Launch(&process, now);
    } else if (process.kill_at.has_value()) {
      if (now >= *process.kill_at) cli::Signal(process.id, SIGKILL).IgnoreError();
    } else if (!process.wanted.has_value()) {
      spdlog::info("stopping a server that is not wanted any more{}", rpc::Fields("server", key));
      AskToStop(&process, now + kStopGrace);
    }
  }
  std::erase_if(processes_, [this](const auto& each) {
    if (each.second.wanted.has_value() || each.second.id.pid != 0) return false;
    std::error_code ignored;
    fs::remove(cli::ReadyPath(dir_, each.first), ignored);
    return true;
  });
}

void Supervisor::Forward(Process* process) const {
  if (forwards_logs_) ForwardLog(process->log_file, &process->forwarded);
}

void Supervisor::NoteExit(Process* process, Instant now) {
  const std::string exit = cli::ReapChild(std::exchange(process->id, {}).pid);
  if (std::exchange(process->kill_at, std::nullopt).has_value() || !process->wanted.has_value()) {
    return;
  }
  if (now - process->started_at > kStableAfter) process->delays.Reset();
  process->next_start = now + process->delays.Next();
  process->last_words = LastLine(process->wanted->launch.log_file, process->log_begin);
  process->last_exit = exit;
  ++process->crashes;
  spdlog::error("a server has ended, and will be started again{}",
                rpc::Fields("server", process->wanted->server.name(), "exit", exit, "log",
                            process->wanted->launch.log_file, "last_line", process->last_words));
}

void Supervisor::Launch(Process* process, Instant now) {
  if (!process->wanted.has_value()) return;
  const ServerSpec& spec = *process->wanted;
  process->log_begin = cli::SizeOfLog(spec.launch.log_file);
  process->started_at = now;
  const absl::StatusOr<cli::ProcessId> id = cli::Launch(spec.launch);
  if (id.ok()) {
    process->id = *id;
    spdlog::info("started a server{}", rpc::Fields("server", spec.server.name(), "pid", id->pid,
                                                   "listen", spec.server.listen()));
    return;
  }
  process->next_start = now + process->delays.Next();
  process->last_words = Printable(View(id.status().message()));
  spdlog::error("cannot start a server{}",
                rpc::Fields("server", spec.server.name(), "error", id.status()));
}

void Supervisor::AskToStop(Process* process, Instant kill_at) {
  process->kill_at = kill_at;
  cli::AskToStop(process->id).IgnoreError();
}

std::string Supervisor::VersionOf(cli::ProcessId process) {
  struct stat program {};
  if (stat(cli::ProgramOf(process).c_str(), &program) != 0) return "";
  std::string& version = versions_[{program.st_dev, program.st_ino, program.st_mtime}];
  if (version.empty()) version = cli::VersionOf(cli::ProgramOf(process));
  return version;
}

ServerReport Supervisor::Describe(const ServerSpec& spec) {
  const std::lock_guard lock(mutex_);
  ServerReport server = spec.server;
  const auto found = processes_.find(spec.key);
  if (found == processes_.end()) return server;
  Process& process = found->second;
  server.set_crashes(process.crashes);
  server.set_last_exit(process.last_exit);
  if (!server.is_held() &&
      (process.id.pid == 0 || run::Now() < process.started_at + kStableAfter)) {
    server.set_trouble(process.last_words);
  }
  if (process.id.pid == 0) return server;
  server.set_state(ServerReport::RUNNING);
  server.set_pid(static_cast<uint32_t>(process.id.pid));
  server.set_version(VersionOf(process.id));
  std::error_code gone;
  const std::vector<std::string> command = cli::CommandOf(process.id.pid);
  server.set_needs_restart(!command.empty() && (command != spec.launch.command ||
                                                !fs::equivalent(cli::ProgramOf(process.id),
                                                                spec.launch.command[0], gone)));
  return server;
}

std::vector<std::string> Supervisor::RunningKeys() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> keys;
  for (const auto& [key, process] : processes_) {
    if (process.id.pid != 0) keys.push_back(key);
  }
  return keys;
}

bool Supervisor::is_changing() const {
  const std::lock_guard lock(mutex_);
  const Instant now = run::Now();
  return std::ranges::any_of(processes_, [now](const auto& each) {
    const Process& process = each.second;
    return process.kill_at.has_value() ||
           (process.id.pid == 0 ? process.next_start < now + absl::Seconds(1)
                                : now - process.started_at < kStartingFor);
  });
}

absl::Status Supervisor::Restart(const v1::RestartRequest& request,
                                 const std::function<absl::Status()>& prepare) {
  const std::lock_guard lock(mutex_);
  for (auto& [key, process] : processes_) {
    if (!process.wanted.has_value()) continue;
    const ServerReport& server = process.wanted->server;
    const bool is_of_volume = server.volume() == request.volume() || server.is_static();
    if (server.name() != request.server() || !is_of_volume) continue;
    const bool is_meant =
        process.id.pid != 0 && process.id.pid == static_cast<pid_t>(request.pid());
    if (prepare != nullptr) {
      if (!is_meant) return absl::AbortedError(server.name() + " has just restarted: try again");
      RETURN_IF_ERROR(prepare());
    }
    process.delays.Reset();
    process.next_start = Instant::Min();
    if (is_meant) {
      AskToStop(&process, run::Now() + absl::Milliseconds(request.grace_ms()));
    }
    return absl::OkStatus();
  }
  return absl::NotFoundError(Text("this machine runs no server ", request.server()));
}

void Supervisor::StopAll(bool keeps_static) {
  const std::lock_guard lock(mutex_);
  for (const ServerReport::Kind kind :
       {ServerReport::EDGE, ServerReport::COMPUTE, ServerReport::STORAGE}) {
    const Instant deadline = run::Now() + kStopGrace;
    std::vector<cli::ProcessId> asked;
    for (auto& [key, process] : processes_) {
      if (process.wanted.has_value() && process.wanted->server.kind() != kind) continue;
      if (keeps_static && (!process.wanted.has_value() || process.wanted->server.is_static()))
        continue;
      AskToStop(&process, deadline);
      asked.push_back(std::exchange(process.id, {}));
    }
    for (const cli::ProcessId id : asked) cli::AwaitStop(id, deadline - run::Now());
  }
  for (auto& [key, process] : processes_) Forward(&process);
}

}  // namespace sextant::fleet

// See system_command.h.
#include "common/process/system_command.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "common/base/text.h"

namespace sextant::cli {
namespace {

// This process ignores SIGPIPE and at the prompt blocks SIGINT; no program expects either.
pid_t Spawn(const std::string& command, int from, int to) {
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigaddset(&signals, SIGPIPE);
  sigaddset(&signals, SIGINT);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  if (from >= 0) posix_spawn_file_actions_adddup2(&actions, from, to);
  std::string shell = "sh";
  std::string option = "-c";
  std::string text = command;
  char* const arguments[] = {shell.data(), option.data(), text.data(), nullptr};
  pid_t pid = -1;
  const int error = posix_spawn(&pid, "/bin/sh", &actions, &attributes, arguments, environ);
  posix_spawn_file_actions_destroy(&actions);
  posix_spawnattr_destroy(&attributes);
  errno = error;
  return error == 0 ? pid : -1;
}

}  // namespace

absl::StatusOr<std::unique_ptr<SystemCommand>> SystemCommand::Start(const std::string& command,
                                                                    Pipe pipe) {
  int ends[2] = {-1, -1};  // to read, to write
  if (pipe != Pipe::kNone && pipe2(ends, O_CLOEXEC) != 0) {
    return absl::UnavailableError(
        Text("cannot open a pipe to ", command, ": ", std::strerror(errno)));
  }
  const int theirs = pipe == Pipe::kFromIt ? 1 : 0;
  const pid_t pid = Spawn(command, ends[theirs], theirs);
  const int error = errno;
  if (pipe != Pipe::kNone) close(ends[theirs]);
  if (pid > 0) return std::unique_ptr<SystemCommand>(new SystemCommand(pid, ends[1 - theirs]));
  if (pipe != Pipe::kNone) close(ends[1 - theirs]);
  return absl::UnavailableError(Text("cannot run ", command, ": ", std::strerror(error)));
}

int SystemCommand::Wait() {
  if (fd_ >= 0) close(fd_);
  fd_ = -1;
  if (pid_ <= 0) return exit_status_;
  int status = 0;
  while (waitpid(pid_, &status, 0) < 0 && errno == EINTR) {
  }
  pid_ = 0;
  exit_status_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  return exit_status_;
}

bool IsThere(const std::string& command) {
  const std::string program = command.substr(0, command.find(' '));
  auto search = SystemCommand::Start(Text("command -v '", program, "' >/dev/null"),
                                     SystemCommand::Pipe::kNone);
  return search.ok() && (*search)->Wait() == 0;
}

}  // namespace sextant::cli

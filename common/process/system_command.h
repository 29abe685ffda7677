// SystemCommand: a command of the system's shell, beside this one, with a pipe to or from it.
#pragma once

#include <sys/types.h>

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"

namespace sextant::cli {

class SystemCommand {
 public:
  enum class Pipe { kNone, kToIt, kFromIt };
  static absl::StatusOr<std::unique_ptr<SystemCommand>> Start(const std::string& command,
                                                              Pipe pipe);
  ~SystemCommand() { Wait(); }
  SystemCommand(const SystemCommand&) = delete;
  SystemCommand& operator=(const SystemCommand&) = delete;

  int fd() const { return fd_; }  // our end of the pipe
  // The same, for the caller to close before Wait().
  int TakeFd() { return std::exchange(fd_, -1); }
  // Closes the pipe and waits for the command's end. Its exit status, or 128 and the signal.
  int Wait();

 private:
  SystemCommand(pid_t pid, int fd) : pid_(pid), fd_(fd) {}

  pid_t pid_;
  int fd_;
  int exit_status_ = 0;
};

// Whether the system's shell knows the program that `command` begins with.
bool IsThere(const std::string& command);

}  // namespace sextant::cli

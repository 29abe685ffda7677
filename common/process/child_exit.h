// How a child process has ended.
#pragma once

#include <sys/wait.h>

#include <csignal>
#include <cstring>
#include <string>

#include "common/base/text.h"

namespace sextant::cli {

// Reaps a process that has ended, and describes its end. The text is empty if it is not our child.
inline std::string ReapChild(pid_t pid) {
  int status = 0;
  if (waitpid(pid, &status, WNOHANG) != pid) return "";
  if (!WIFSIGNALED(status)) return Text("exit code ", WEXITSTATUS(status));
  const int signal = WTERMSIG(status);
  return Text("signal ", signal, " (", strsignal(signal), ")",
              signal == SIGKILL ? ", which the kernel also sends when memory runs out" : "");
}

}  // namespace sextant::cli

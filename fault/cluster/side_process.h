// SideProcess: a server beside the nodes of a cluster, which may be harmed or must not end.
#pragma once

#include <mutex>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "common/process/process.h"

namespace sextant::fault {

class SideProcess {
 public:
  explicit SideProcess(std::string name) : name_(std::move(name)) {}
  ~SideProcess() { End(); }
  SideProcess(const SideProcess&) = delete;

  // As it was started last, or with `launch`.
  absl::Status Start();
  absl::Status Start(cli::LaunchOptions launch);
  absl::Status Kill();
  // SIGSTOP, SIGCONT
  absl::Status Send(int signal) { return cli::Signal(process_, signal); }

  // From any thread: kills it, and starts it no more. Whether it ran.
  bool End();
  // Once, if it should run and does not; else empty.
  std::string UnexpectedEnd();

 private:
  const std::string name_;
  std::mutex mutex_;  // of the process, while it is started or ended for good
  cli::LaunchOptions launch_;
  cli::ProcessId process_;
  bool is_ended_ = false;
  bool is_up_ = false;  // should run, or be paused
};

}  // namespace sextant::fault

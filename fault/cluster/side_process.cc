// See side_process.h.
#include "fault/cluster/side_process.h"

#include <signal.h>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::fault {
namespace {

constexpr absl::Duration kKillTimeout = absl::Seconds(60);

}  // namespace

absl::Status SideProcess::Start(cli::LaunchOptions launch) {
  launch_ = std::move(launch);
  return Start();
}

absl::Status SideProcess::Start() {
  std::lock_guard<std::mutex> lock(mutex_);
  if (is_ended_) return absl::CancelledError("the run was ended");
  ASSIGN_OR_RETURN(process_, cli::Launch(launch_));
  is_up_ = true;
  return absl::OkStatus();
}

absl::Status SideProcess::Kill() {
  is_up_ = false;
  RETURN_IF_ERROR(Send(SIGKILL));
  if (cli::WaitForExit(process_, kKillTimeout)) return absl::OkStatus();
  return absl::InternalError(Text(name_, " survives SIGKILL"));
}

bool SideProcess::End() {
  std::lock_guard<std::mutex> lock(mutex_);
  is_ended_ = true;
  const bool ran = Send(SIGKILL).ok();
  if (ran) cli::WaitForExit(process_, kKillTimeout);
  return ran;
}

std::string SideProcess::UnexpectedEnd() {
  if (!is_up_ || cli::StateOf(process_) != cli::ProcessState::kStopped) return "";
  is_up_ = false;
  return Text(name_, " exited unexpectedly: ", launch_.log_file, " has the details");
}

}  // namespace sextant::fault

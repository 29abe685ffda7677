// See command_line.h.
#include "fault/operations/command_line.h"

#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <fstream>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/run/poll.h"

namespace sextant::fault {
namespace {

std::string VariableName(const std::string& variable) {
  return variable.substr(0, variable.find('='));
}

// The exit status of a child, or 128 and its signal. Empty: it still runs at `deadline`.
std::optional<int> ExitStatus(cli::ProcessId child, absl::Time deadline) {
  int status = 0;
  const auto has_ended = [&] { return waitpid(child.pid, &status, WNOHANG) != 0; };
  if (!run::PollUntil(deadline, absl::Milliseconds(5), has_ended)) return std::nullopt;
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

}  // namespace

CommandLine::CommandLine(std::string program, std::string folder, absl::Duration timeout)
    : program_(std::move(program)), folder_(std::move(folder)), timeout_(timeout) {}

absl::StatusOr<cli::ProcessId> CommandLine::Start(const Words& arguments,
                                                  const Words& environment) {
  cli::LaunchOptions launch{
      .command = {"/bin/sh", "-c", R"(exec "$@" >last.out 2>last.err)", "sh", program_},
      .log_file = folder_ + "/commands.log",
      // The settings of whoever started the run would lead the commands to another cluster.
      .drop_environment = {"SEXTANT_DIR", "SEXTANT_ENDPOINTS", "SEXTANT_CONFIG", "SEXTANT_OUTPUT",
                           "SEXTANT_LOGIN", "SEXTANT_LOGIN_FILE", "SEXTANT_TLS_CA",
                           "SEXTANT_TLS_CERT"},
      .add_environment = environment,
      .directory = folder_};
  launch.command.insert(launch.command.end(), arguments.begin(), arguments.end());
  for (const std::string& variable : environment_) {
    if (std::ranges::count(environment, VariableName(variable), VariableName) > 0) continue;
    launch.add_environment.push_back(variable);
  }
  for (const std::string& variable : launch.add_environment) {
    launch.drop_environment.push_back(VariableName(variable));
  }
  const std::lock_guard lock(mutex_);
  if (is_ended_) return absl::CancelledError("the run was ended");
  ASSIGN_OR_RETURN(running_, cli::Launch(launch));
  return running_;
}

absl::StatusOr<std::string> CommandLine::Output(const Words& arguments, const Words& environment) {
  const std::string command = Text("sextant ", absl::StrJoin(arguments, " "));
  const absl::Time began = absl::Now();
  ASSIGN_OR_RETURN(const cli::ProcessId process, Start(arguments, environment));
  const std::optional<int> exit_status = ExitStatus(process, began + timeout_);
  if (!exit_status.has_value()) {
    (void)cli::Signal(process, SIGKILL);
    cli::WaitForExit(process, timeout_);
  }
  std::string output = file::Read(folder_ + "/last.out").value_or("");
  const std::string errors = file::Read(folder_ + "/last.err").value_or("");
  const std::string end = exit_status.has_value() ? Text("exit ", *exit_status) : "no end";
  std::ofstream(folder_ + "/commands.log", std::ios::app)
      << absl::FormatTime("%H:%M:%E3S", began, absl::UTCTimeZone()) << " $ " << command << "\n"
      << errors << output << "[" << end << " after " << absl::Now() - began << "]\n";
  if (exit_status == 0) return output;
  return absl::Status(
      exit_status.has_value() ? absl::StatusCode::kAborted : absl::StatusCode::kDeadlineExceeded,
      Text("`", command, "`: ", end, ": ", absl::StripAsciiWhitespace(errors)));
}

absl::StatusOr<nlohmann::json> CommandLine::Json(Words arguments) {
  arguments.insert(arguments.end(), {"--output", "json"});
  ASSIGN_OR_RETURN(const std::string output, Output(arguments));
  nlohmann::json json = nlohmann::json::parse(output, nullptr, /*allow_exceptions=*/false);
  if (json.is_object()) return json;
  return absl::InternalError(
      Text("`sextant ", absl::StrJoin(arguments, " "), "` prints no JSON object: ", output));
}

void CommandLine::Note(const std::string& line) const {
  std::ofstream(folder_ + "/commands.log", std::ios::app)
      << absl::FormatTime("%H:%M:%E3S", absl::Now(), absl::UTCTimeZone()) << " # " << line << "\n";
}

void CommandLine::End() {
  const std::lock_guard lock(mutex_);
  is_ended_ = true;
  if (cli::Signal(running_, SIGKILL).ok()) cli::WaitForExit(running_, timeout_);
}

}  // namespace sextant::fault

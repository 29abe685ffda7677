// CommandLine: runs the `sextant` command as an operator does, and keeps a transcript.
//
// Methods of one thread at a time, except End.
#pragma once

#include <mutex>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/process/process.h"

namespace sextant::fault {

using Words = std::vector<std::string>;

class CommandLine {
 public:
  // The transcript is `folder`/commands.log. A command that takes longer than `timeout` is killed.
  CommandLine(std::string program, std::string folder, absl::Duration timeout);

  // NAME=VALUE, for every later command and for the servers that it starts.
  void Export(std::string variable) { environment_.push_back(std::move(variable)); }
  // Later commands run this `sextant`. Returns the one before.
  std::string UseProgram(std::string program) {
    return std::exchange(program_, std::move(program));
  }

  // The standard output. ABORTED: the exit status is not 0; the message has the command and its
  // standard error. `environment` replaces exported variables of the same names.
  absl::StatusOr<std::string> Output(const Words& arguments, const Words& environment = {});
  absl::Status Run(const Words& arguments) { return Output(arguments).status(); }
  // With `--output json`.
  absl::StatusOr<nlohmann::json> Json(Words arguments);

  // Adds a line about something else than a command to the transcript.
  void Note(const std::string& line) const;

  // From any thread: kills the command that runs, and runs no more.
  void End();

 private:
  absl::StatusOr<cli::ProcessId> Start(const Words& arguments, const Words& environment);

  std::string program_;
  const std::string folder_;
  const absl::Duration timeout_;
  Words environment_;
  std::mutex mutex_;  // of the two below
  cli::ProcessId running_;
  bool is_ended_ = false;
};

}  // namespace sextant::fault

// PreloadedFaults: silent connections, hung disks, stopped threads and clock steps in servers that
// run with the library of preload.cc. Methods of one thread at a time.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/process/process.h"
#include "fault/cluster/preload_control.h"
#include "fault/scenario/scenario.h"

namespace sextant::fault {

// The library is compiled in, so that `sextant` needs no file beside it.
std::string_view PreloadLibrary();

class PreloadedFaults {
 public:
  // `folder` is absolute, and is made.
  static absl::StatusOr<std::unique_ptr<PreloadedFaults>> Make(const std::string& folder);
  ~PreloadedFaults();
  PreloadedFaults(const PreloadedFaults&) = delete;

  // NAME=VALUE, for the servers or for the programs that start them.
  std::vector<std::string> environment() const;

  // `servers` are the processes of the step's targets. Returns when the fault has struck each.
  absl::Status Inflict(const Step& step, const std::vector<cli::ProcessId>& servers);
  // The servers may have ended meanwhile.
  absl::Status Mend(const Step& step, const std::vector<cli::ProcessId>& servers);

 private:
  PreloadedFaults(std::string folder, int library)
      : folder_(std::move(folder)), library_(library) {}
  absl::StatusOr<PreloadControl*> ControlOf(cli::ProcessId server);

  const std::string folder_;
  const int library_;  // a file in memory
  std::map<pid_t, PreloadControl*> controls_;
};

}  // namespace sextant::fault

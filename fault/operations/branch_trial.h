// The operation of `everything` that makes a branch under load, and changes it and its parent while
// faults interrupt the copy. Each side must have its own changes, and none of the other's.
#pragma once

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "common/base/prng.h"
#include "fault/operations/copy_log.h"
#include "fault/operations/deployment.h"

namespace sextant::fault {

struct BranchFaults {
  std::function<absl::Status(const std::string&volume)> kill_writer, kill_readers;
  std::function<absl::Status()> kill_zone, start_zone;
  // These change to the previous release and from it. They are null in a run with only one.
  std::function<absl::Status()> go_back = {}, upgrade = {};
};

// The branch is dropped at the end. Its exports join `copies`, which compares the tables of the
// load with the history at the branch's point.
absl::Status TryBranch(Deployment* deployment, CopyLog* copies, const BranchFaults& faults,
                       Prng* prng);

}  // namespace sextant::fault

// The data directories of a machine's storage nodes, as their agent sees them.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "agent/server/server_plan.h"

namespace sextant::fleet {

std::string DataFolderOf(const MachineSetup& setup, const std::string& node);

// The mount point of the node's directory. Empty: it is missing, or on the disk of the agent's.
std::string MountOf(const MachineSetup& setup, const std::string& node);

// FAILED_PRECONDITION: the directory is neither the recorded one nor on its mount point, so the
// node would fill another disk. An empty disk at the mount point is a replacement.
absl::Status CheckDiskIsMounted(const MachineSetup& setup, const MachineRecord::Disk& disk);

}  // namespace sextant::fleet

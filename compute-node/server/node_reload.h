// Keeps a NodeDirectory current with the fleet file, or with the lists in the file of --config.
#pragma once

#include <functional>
#include <memory>

#include "common/fleet/file_watch.h"
#include "compute-node/server/compute_flags.h"
#include "compute-node/server/node_directory.h"

namespace sextant::server {

// Null: the nodes are fixed. `flags` and `directory` outlive the watch, which is not started yet.
// `regions_changed` is called on its thread when a region was added, removed or renamed.
std::unique_ptr<fleet::FileWatch> WatchNodes(const ComputeFlags& flags, NodeDirectory* directory,
                                             std::function<void()> regions_changed);

}  // namespace sextant::server

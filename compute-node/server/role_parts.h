// What several roles make from the flags and the directory: peers, and options.
#pragma once

#include <memory>
#include <vector>

#include "common/run/timer_queue.h"
#include "compute-node/pages/storage_peer.h"
#include "compute-node/server/activity.h"
#include "compute-node/server/compute_flags.h"
#include "compute-node/server/role.h"
#include "compute-node/sql/executor.h"
#include "compute-node/volume/reader_volume.h"

namespace sextant::server {

// Both put the present storage nodes into `options`, with a source of later ones, and return their
// peers. They set the parent of a branch, and the first also sets the region.
std::vector<std::unique_ptr<compute::StoragePeer>> MakePeers(const RoleContext& context,
                                                             run::TimerQueue* timers,
                                                             compute::WriterVolumeOptions* options);
std::vector<std::unique_ptr<compute::StoragePeer>> MakePeers(const RoleContext& context,
                                                             run::TimerQueue* timers,
                                                             compute::ReaderVolumeOptions* options);

// `activity`: hears of what is run, and outlives the executor.
sql::SqlOptions MakeSqlOptions(const ComputeFlags& flags, Activity* activity);

}  // namespace sextant::server

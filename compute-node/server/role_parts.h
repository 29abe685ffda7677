// What several roles make from the flags: peers, and the options of the SQL executor.
#pragma once

#include <memory>
#include <vector>

#include "common/run/timer_queue.h"
#include "compute-node/pages/storage_peer.h"
#include "compute-node/server/activity.h"
#include "compute-node/server/compute_flags.h"
#include "compute-node/sql/executor.h"

namespace sextant::server {

// The peers of flags.storage_nodes, in their order.
std::vector<std::unique_ptr<compute::StoragePeer>> MakePeers(const ComputeFlags& flags,
                                                             run::TimerQueue* timers);
// `activity`: hears of what is run, and outlives the executor.
sql::SqlOptions MakeSqlOptions(const ComputeFlags& flags, Activity* activity);

}  // namespace sextant::server

// The log service as a split uses it, over the simulated network. It stands in for client::Volume
// and for the gRPC service, and calls the writer's own classes.
#pragma once

#include "backup/shards/volume_access.h"
#include "tests/simulation/shards/shard_reach.h"

namespace sextant::simulation {

// `reach` outlives what is opened.
backup::OpenVolume VolumeLines(ShardReach* reach);

}  // namespace sextant::simulation

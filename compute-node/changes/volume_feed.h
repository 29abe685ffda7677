// The feed of one consumer: pages from the node's volume, and commits from its recent redo. Older
// redo comes from the storage nodes, through the writer. A consumer that keeps up on a reader
// therefore costs the writer nothing.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "compute-node/service/consumers.h"
#include "compute-node/service/volume_backend.h"
#include "frontend/replication/source.h"

namespace sextant::server {

// UNAVAILABLE: the node cannot tell that it has the recent commits. Blocks.
absl::Status CheckInTouch(VolumeBackend& backend);

absl::StatusOr<std::unique_ptr<replication::Feed>> OpenFeed(VolumeUse use,
                                                            replication::FeedRequest request,
                                                            Consumers* consumers);

}  // namespace sextant::server

// What tests on an embedded cluster share.
#pragma once

#include <algorithm>

#include "absl/time/time.h"
#include "tests/support/embedded/embedded_cluster.h"

namespace sextant::embedded {

// Far above what anything takes: who waits longer waits for ever.
inline constexpr absl::Duration kLong = absl::Seconds(60);

// This scales the log's budget down, so that a few pages of redo exceed it.
inline constexpr uint64_t kSmallRoomKept = 16 << 10;

// The writer's memory must not supply the log that the segments have collected.
inline void UseSmallLogBudget(compute::WriterVolumeOptions* options) {
  options->writer.room_kept_bytes = kSmallRoomKept;
  options->writer.max_retained_bytes = kSmallRoomKept;
  options->redo_ring_bytes = kSmallRoomKept;
}

inline void CollectEagerly(storage::StorageNodeOptions* options) {
  options->upkeep.interval = absl::Milliseconds(5);
  options->upkeep.collect.min_bytes = 4096;
}

// Only the nodes that run count.
inline bool IsCollectedBeyond(EmbeddedCluster* cluster, Lsn lsn) {
  return std::ranges::all_of(EmbeddedCluster::Members(), [&](const volume::Member& member) {
    return std::ranges::all_of(cluster->node(member.node).Status().segments,
                               [lsn](const auto& segment) { return segment.log_start > lsn; });
  });
}

}  // namespace sextant::embedded

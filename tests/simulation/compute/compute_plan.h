// How compute nodes are set up; drawn per seed.
#pragma once

#include <array>
#include <vector>

#include "compute-node/volume/writer_volume.h"
#include "tests/simulation/engine/observer.h"

namespace sextant::simulation {

struct ComputePlan {
  compute::WriterOptions writer;
  compute::Recovery::Options recovery;
  std::array<uint64_t, kComputes> lals;  // by compute node, in place of recovery's
  absl::Duration opening_retry = absl::Milliseconds(50);
  absl::Duration tick = absl::Milliseconds(5);
  absl::Duration call_timeout = absl::Milliseconds(100);
  absl::Duration reconnect_low = absl::Milliseconds(1);
  absl::Duration reconnect_high = absl::Milliseconds(40);
  absl::Duration read_deadline = absl::Milliseconds(500);
  absl::Duration read_point_grace = absl::Milliseconds(20);
  uint64_t max_log_read_bytes = 4096;  // several chunks for a tail
  uint64_t cache_bytes = 6000;         // of a writer, of a reader
  bool creates_in_lists = false;       // as the gRPC transport does; otherwise one call a segment
  // --- readers
  compute::Followers::Options followers;
  uint64_t redo_ring_bytes = 4096;
  compute::MtrLimits mtr_limits;
  uint64_t reader_pending_bytes = 1 << 20;
  size_t remembered_changes = 64;
  absl::Duration failover_after;  // readers lead by themselves; zero: only when they are promoted
  absl::Duration replace_after;  // spares take over by themselves; zero: only when they are told to
  absl::Duration replace_lost_after;  // nodes without a segment replace themselves; zero: likewise
};

// Of a node that keeps a volume on `nodes`.
compute::WriterVolumeOptions VolumeOptions(const ComputePlan& plan,
                                           std::vector<volume::Member> nodes);
inline compute::PageFetcher::Options FetchOptions(const ComputePlan& plan) {
  return {.deadline = plan.read_deadline,
          .attempt_timeout = plan.call_timeout,
          .round_pause = plan.tick,
          .choice = {.probe_one_in = 4, .failure_pause = plan.reconnect_high}};
}

}  // namespace sextant::simulation

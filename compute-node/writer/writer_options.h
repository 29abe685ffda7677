// The options of a Writer and of its parts. Core.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "compute-node/writer/group_sweep.h"
#include "compute-node/writer/growth.h"

namespace sextant::compute {

struct WriterOptions {
  // Redo bytes appended but not yet on a write quorum; above it appends are refused
  // (back-pressure).
  uint64_t max_unacked_bytes = 64ull << 20;
  // Redo bytes kept for members that are behind. One that falls behind more is fed by its peers.
  uint64_t max_retained_bytes = 256ull << 20;
  // Sent to one member and not yet acknowledged; a slow member's further batches wait in the
  // writer.
  uint64_t max_member_unacked_bytes = 16ull << 20;
  // The same for all members on one node. It is more than one member can take, and less than the
  // transport queues before it ends the stream.
  uint64_t max_node_unacked_bytes = 32ull << 20;
  // At most this many batches of a group await their quorum. Without it, LogBuffer chooses.
  std::optional<int> max_batches_in_flight = {};
  // If this is set, a smaller batch waits until no other of its group awaits its quorum.
  std::optional<uint64_t> min_overlap_bytes = {};
  uint64_t max_batch_bytes = 256 * 1024;
  // Largest mini-transaction, in bytes of redo.
  uint64_t max_mtr_bytes = 256ull << 20;
  // A group that was sent nothing for so long gets a heartbeat (a batch of no records) if VDL or
  // PGMRPL is news. In a large volume only news of the group itself counts, except in group 0.
  absl::Duration heartbeat_interval = absl::Milliseconds(200);
  // The members of the guard group get a probe so often, whatever else they are sent. While this
  // writer is fit, the probe is a life sign, by which readers know that none is to take its place.
  absl::Duration life_sign_interval = absl::Milliseconds(500);
  // Each node gets a heartbeat so often even without news, so that a stall shows before a commit
  // meets it.
  absl::Duration idle_check_interval = absl::Seconds(1);
  uint64_t max_waits = 65536;
  // Segments are asked for leases, which spare reads the proof (epoch_guard.h).
  bool uses_leases = true;
  // Segments keep their log for a member that is away no longer than this; one that returns later
  // may have to be rebuilt from pages (held_by_all.h).
  absl::Duration max_member_absence = absl::Minutes(10);
  // A refusal that may pass (no room on disk, no answer to RaiseEpoch) is tried again after this
  // long, a batch that was damaged in flight after a tenth of it. A member that owes an answer for
  // three times as long is stalled.
  absl::Duration retry_interval = absl::Seconds(1);
  GrowthOptions growth;
  GroupSweep::Options sweep;
  // The unit of all thresholds of room on the members' disks (log_budget.h).
  uint64_t room_kept_bytes = 32ull << 20;
};

}  // namespace sextant::compute

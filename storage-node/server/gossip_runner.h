// GossipRunner: the thread that fetches from peers what a node's segments lack or found damaged.
//
// The shell around two machines of storage-node/segment: Gossip asks for log records, PageRepair
// for single pages that are damaged here. Where the peers' log no longer reaches down, it hands the
// segment to RebuildRunner. It uses a StorageNode from outside, as a writer would: an append stream
// brings in what was fetched. Sleeps until a batch or a heartbeat shows a gap, or damage is met,
// then looks every `interval` until all is held; within a byte budget.
//
// The groups that lack the most copies are served first, and the others only while those cannot
// advance. A segment of a group that lacks none is a move, which also rests to spare commits.
//
// Thread-safety: all methods from any thread. Must be destroyed before the node; that waits for the
// request that is under way, so a PeerNode must give up in reasonable time.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/base/rate_budget.h"
#include "common/protocol/storage_messages.h"
#include "common/run/thread.h"
#include "storage-node/segment/gossip.h"
#include "storage-node/segment/page_repair.h"
#include "storage-node/segment/rebuild.h"
#include "storage-node/server/peer_calls.h"
#include "storage-node/server/peer_node.h"
#include "storage-node/server/rebuild_runner.h"
#include "storage-node/server/storage_node.h"

namespace sextant::storage {

struct GossipRunnerOptions {
  GossipOptions gossip;
  RebuildOptions rebuild;
  PageRepairOptions page_repair;
  TableSizes tables;
  // Fetches at most so much a second of what was missing.
  uint64_t bytes_per_second = 256ull << 20;
  absl::Duration interval = absl::Milliseconds(100);
  // A peer that could not be reached is left alone for so long.
  absl::Duration peer_rest = absl::Seconds(1);
  // Storage nodes of other regions, which hold segments of the same volume.
  PeerNodes remote_peers;
};

class GossipRunner {
 public:
  GossipRunner(StorageNode* node, PeerNodes peers, GossipRunnerOptions options = {});
  ~GossipRunner();

  GossipCounters counters() const { return counters_; }
  // Replaces all peers, from the next request on.
  void SetPeers(PeerNodes peers, PeerNodes remote_peers);

 private:
  struct Pass {
    bool is_lacking = false;    // some segment is
    bool is_progress = false;   // some segment got something: look again at once
    bool is_throttled = false;  // some segment waits for the budget
  };

  void Run();
  void Wake();
  void UsePeers(const PeerNodes& peers, const PeerNodes& remote_peers);
  absl::Duration PauseAfter(const Pass& pass) const;
  Pass LookAtAll();
  // All of `gaps` are equally urgent.
  void LookAtGaps(std::span<protocol::SegmentStatus> gaps, Pass* pass);
  void LookAtDamage(const protocol::SegmentStatus& status, Pass* pass);
  bool HasBudget(Pass* pass) const;
  uint64_t RequestBytes(const protocol::SegmentStatus& status) const;
  uint64_t LogRequestBytes(const protocol::SegmentStatus& status) const;
  Prng PrngOf(SegmentId segment) const;
  CatchUp& CatchUpOf(const protocol::SegmentStatus& status);
  // These give true if the segment got something.
  bool ServeLacking(const protocol::SegmentStatus& status);
  bool ServeRepair(const protocol::SegmentStatus& status, PageRepair* repair);
  CatchUpStep ServeGossip(const protocol::SegmentStatus& status, CatchUp* catch_up);
  CatchUpStep ServeRebuild(const protocol::SegmentStatus& status, CatchUp* catch_up);
  void Publish(const protocol::SegmentStatus& status, Lsn scl, CatchUp* catch_up);
  // The segment is whole, or gone.
  void Forget(SegmentId segment);
  // Appends a peer's answer. Returns the segment's SCL afterwards, and its refusal if there is one.
  protocol::AppendAck Take(const protocol::SegmentStatus& status, const std::string& peer,
                           const Gossip::Ask& ask, const protocol::ReadLogReply& reply,
                           CatchUp* catch_up, CatchUpStep* step);
  // Appends one batch and waits for its acknowledgement; nothing: none came.
  std::optional<protocol::AppendAck> Append(const log::EncodedBatch& batch);

  StorageNode* const node_;
  const GossipRunnerOptions options_;
  const std::string name_;  // the node's own
  GossipCounters counters_;
  PeerCalls peers_;
  std::map<SegmentId, CatchUp> catch_ups_;   // of segments that lacked something
  std::map<SegmentId, PageRepair> repairs_;  // of segments that met damaged pages
  RebuildRunner rebuilds_;
  SegmentId last_served_;  // with log
  RateBudget budget_;
  bool has_warned_of_no_peers_ = false;

  std::atomic<bool> is_woken_{true};  // look once at the start
  std::mutex mutex_;
  run::Condition changed_;
  bool is_stopping_ = false;                                   // guarded by mutex_
  std::optional<protocol::AppendAck> ack_;                     // guarded by mutex_
  std::optional<std::pair<PeerNodes, PeerNodes>> next_peers_;  // likewise; local, remote
  std::unique_ptr<StorageNode::AppendStream> stream_;
  run::Thread thread_;  // last: uses all of the above
};

}  // namespace sextant::storage

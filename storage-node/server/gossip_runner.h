// GossipRunner: the thread that fetches from peers what a node's segments lack or found damaged.
//
// The shell around three machines of storage-node/segment: Gossip asks for log records, Rebuild for
// pages where the peers' log no longer reaches down, PageRepair for single pages that are damaged
// here. It uses a StorageNode from outside, as a writer would: an append stream brings in what was
// fetched. Sleeps until a batch or a heartbeat shows a gap, or damage is met, then looks every
// `interval` until all is held; within a byte budget.
//
// Thread-safety: all methods from any thread. Must be destroyed before the node; that waits for the
// request that is under way, so a PeerNode must give up in reasonable time.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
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
#include "storage-node/server/peer_node.h"
#include "storage-node/server/storage_node.h"

namespace sextant::storage {

struct GossipRunnerOptions {
  GossipOptions gossip;
  RebuildOptions rebuild;
  PageRepairOptions page_repair;
  // Fetches about so much a second.
  uint64_t bytes_per_second = 64ull << 20;
  absl::Duration interval = absl::Milliseconds(100);
  // A peer that could not be reached is left alone for so long.
  absl::Duration peer_rest = absl::Seconds(1);
  // Storage nodes of other regions, which hold segments of the same volume.
  PeerNodes remote_peers;
  // Members change routinely. Candidates then give way to members, take turns, and copy in small
  // requests at an even pace. They begin without a grace, and a peer that cannot help costs no
  // time.
  bool expects_moves = false;
};

struct GossipCounters {  // since start
  Counter requests;      // to peers
  Counter failures;      // of them: unreachable, refused, or a damaged answer
  Counter records;       // fetched
  Counter pages;         // copied, for segments that are rebuilt
  Counter rebuilds;      // passes that came to their end
  Counter repaired_pages;
};

class GossipRunner {
 public:
  GossipRunner(StorageNode* node, PeerNodes peers, GossipRunnerOptions options = {});
  ~GossipRunner();

  GossipCounters counters() const { return counters_; }
  // Replaces all peers, from the next request on.
  void SetPeers(PeerNodes peers, PeerNodes remote_peers);

 private:
  struct Peer {
    std::shared_ptr<PeerNode> node;
    bool is_out = false;
    Instant rests_until;
  };
  // Of one segment that lacks something.
  struct Machines {
    Gossip gossip;
    Rebuild rebuild;
    // The budget covers only what was missing at first. The writer would have sent the rest anyway,
    // and a segment that paid for it could never overtake a load above the budget.
    Lsn missed_through;
    bool asks_remote = false;  // peers of other regions, and none of its own
    size_t in_vain = 0;        // of those, asked in a row
    size_t first_remote = 0;   // where in remote_ those begin that are asked
  };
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
  void LookAt(const protocol::SegmentStatus& status, Pass* pass);
  void LookAtCandidates(std::vector<protocol::SegmentStatus> candidates, Pass* pass);
  bool IsMove(const protocol::SegmentStatus& status) const;
  uint64_t RequestBytes(const protocol::SegmentStatus& status, uint64_t most) const;
  Prng PrngOf(SegmentId segment) const;
  std::vector<quorum::Slot> PeersOf(const protocol::SegmentStatus& status) const;
  // Of those whose turn it is.
  std::vector<quorum::Slot> PeersOf(const protocol::SegmentStatus& status,
                                    const Machines& machines) const;
  std::string NameOf(const protocol::SegmentStatus& status, const Machines& machines,
                     quorum::Slot peer) const;
  void Helped(const protocol::SegmentStatus& status, Machines* machines, bool has_helped);
  // These give true if the segment got something.
  bool ServeLacking(const protocol::SegmentStatus& status);
  bool ServeGossip(const protocol::SegmentStatus& status, Machines* machines);
  bool ServeRebuild(const protocol::SegmentStatus& status, Machines* machines);
  bool CopyPages(const protocol::SegmentStatus& status, const Rebuild::Ask& ask,
                 Machines* machines);
  bool ReadBack(const protocol::SegmentStatus& status, const Rebuild::ReadBack& what,
                Rebuild* rebuild);
  bool FinishRebuild(SegmentId segment, const Rebuild::Finish& finish, Rebuild* rebuild);
  bool ServeRepair(const protocol::SegmentStatus& status, PageRepair* repair);
  // The segment is whole, or gone.
  void Forget(SegmentId segment);
  // Appends a peer's answer. Returns the segment's SCL afterwards, and its refusal if there is one.
  protocol::AppendAck Take(const protocol::SegmentStatus& status, const std::string& peer,
                           const Gossip::Ask& ask, const protocol::ReadLogReply& reply,
                           Lsn missed_through);
  template <typename Reply, typename Request>
  absl::StatusOr<Reply> Call(const std::string& name,
                             absl::StatusOr<Reply> (PeerNode::*method)(const Request&),
                             const Request& request);
  void NoteReachable(const std::string& name, Peer* peer, const absl::Status& status);
  // Appends one batch and waits for its acknowledgement; nothing: none came.
  std::optional<protocol::AppendAck> Append(const log::EncodedBatch& batch);

  StorageNode* const node_;
  const GossipRunnerOptions options_;
  const std::string name_;  // the node's own
  std::map<std::string, Peer> peers_;
  std::vector<std::string> remote_;          // of peers_, those of other regions
  std::map<SegmentId, Machines> machines_;   // of segments that lacked something
  std::map<SegmentId, PageRepair> repairs_;  // of segments that met damaged pages
  size_t helpful_remote_ = 0;  // Machines::first_remote of the last answer from another region
  SegmentId last_candidate_;   // that was served
  RateBudget budget_;
  bool has_warned_of_no_peers_ = false;
  GossipCounters counters_;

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

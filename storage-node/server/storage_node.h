// StorageNode: the segments of one node, their store and their threads, with no transport.
//
// The shell around storage::Segment. gRPC (storage_service.h) and the in-process cluster
// (tests/support/embedded/) are two thin fronts of it. Each segment has a lock that is never held
// over I/O; one round of commits gathers what all segments want persisted, makes it durable with
// one sync, and then releases the acknowledgements: on the thread that brings a batch while the
// disk is quick, else on a committer thread. Reads run on the calling thread.
//
// Thread-safety: all methods from any thread; callbacks (acks, replies, the fatal handler) must not
// call back into the node. Streams end before the node does.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/protocol/storage_messages.h"
#include "storage-node/scheduler/scheduler.h"
#include "storage-node/segment/page_repair.h"
#include "storage-node/segment/rebuild.h"
#include "storage-node/segment/scrub.h"
#include "storage-node/segment/segment.h"
#include "storage-node/server/node_counters.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

// Background work of a node (upkeep_runner.h).
struct UpkeepOptions {
  bool is_enabled = true;
  // Reads and writes at most about so much a second. 0: only the scheduler sets its pace.
  uint64_t bytes_per_second = 0;
  // Looks for something to do so often.
  absl::Duration interval = absl::Seconds(1);
  CollectOptions collect;
  // A segment that has been nearly idle for so long no longer postpones its collection.
  absl::Duration idle_after = absl::InfiniteDuration();
  ScrubOptions scrub;
  // About so long after damage was met that only the next start can mend, the fatal handler is
  // called with DATA_LOSS. Infinite: that start is left to others.
  absl::Duration restart_to_mend_after = absl::InfiniteDuration();
  // Of it for scrubbing, at most.
  uint64_t scrub_bytes_per_second = 8ull << 20;
};

// The file that holds the node's Lineage (segment/lineage.h), as it was found at the start.
struct LineageFile {
  std::optional<std::string> content;  // empty: there is no such file yet
  bool is_copy = false;                // the file is not the one that the node wrote
  // Atomic and durable. Empty: the node neither notices copies nor stores those of others.
  std::function<absl::Status(std::string_view)> write;
  std::string address;  // of the node, for people
};

struct StorageNodeOptions {
  std::string node;  // "az1-a"
  std::string zone;  // "az1"
  // Refuse batches (RESOURCE_EXHAUSTED) that wait for the committer beyond this many bytes.
  uint64_t max_pending_bytes = 256ull << 20;
  // Keep a materialised page when making it applied at least this many records.
  int store_page_after_records = 16;
  UpkeepOptions upkeep;
  // For so long a writer may answer reads by what a segment told it. Zero: it must ask each time.
  absl::Duration read_lease = absl::Milliseconds(400);
  // Told how long each sync took, on the committer thread; may be empty.
  std::function<void(absl::Duration)> observe_commit;
  uint64_t copy_id = 0;  // see NodeStatus
  // A new member gets the oldest pages that may still be read, and the log from there on. Otherwise
  // it gets the newest, and long reads end once all members have been replaced.
  bool copies_keep_history = false;
  LineageFile lineage = {};
  // The same as that of its store. Null: the node makes one.
  std::shared_ptr<Scheduler> scheduler = nullptr;
};

struct SegmentUsage {
  SegmentId segment;
  uint64_t bytes = 0;  // its log as it was received, and an estimate of its page versions
  std::optional<protocol::CatchUpProgress> catch_up = {};
};

class StorageNode {
 public:
  // A failed write or sync ends a storage node: `on_fatal` is called once with the error, on the
  // committer thread, and nothing is acknowledged from then on. A process exits there.
  // FAILED_PRECONDITION: a copy of the data directory has displaced this one.
  using FatalHandler = std::function<void(const absl::Status&)>;

  // Loads every segment of `store`, verifying its log. DATA_LOSS: a segment's state cannot be
  // trusted.
  static absl::StatusOr<std::unique_ptr<StorageNode>> Open(StorageNodeOptions options,
                                                           std::unique_ptr<SegmentStore> store,
                                                           FatalHandler on_fatal);
  virtual ~StorageNode() = default;  // stops the committer after a last commit

  // One peer's stream of batches. Acks come back through `sink`, several at a time, in any order
  // across segments, on a thread of the node or inside Append; none after the stream is destroyed.
  class AppendStream {
   public:
    virtual ~AppendStream() = default;
    // Answered by an ack, also when it is refused; a batch so damaged that nobody knows its segment
    // is counted and dropped. Nothing is answered after a fatal error.
    virtual void Append(std::shared_ptr<const std::string> batch) = 0;
  };
  using AckSink = std::function<void(std::vector<protocol::AppendAck>)>;
  // For a writer. Its acknowledgements are delayed while collection is far behind (pace.h).
  virtual std::unique_ptr<AppendStream> OpenStream(AckSink sink) = 0;
  // For log that peers gave, which is never delayed: a copy is missing until it is stored.
  virtual std::unique_ptr<AppendStream> OpenRepairStream(AckSink sink) = 0;

  // Which epoch the segment has promised, now. Waits for nothing but the segment's lock: not for
  // the disk, nor for batches that wait for it.
  virtual protocol::EpochAnswer AnswerProbe(const protocol::EpochProbe& probe) const = 0;

  virtual void RaiseEpoch(const protocol::RaiseEpochRequest& request,
                          std::function<void(absl::StatusOr<protocol::SegmentStatus>)> done) = 0;
  // The same for many segments, with one sync.
  virtual void RaiseEpochs(const std::vector<protocol::RaiseEpochRequest>& requests,
                           std::function<void(protocol::SegmentReplies)> done) = 0;
  // These block for the disk.
  virtual protocol::SegmentReplies CreateSegments(
      const std::vector<protocol::CreateSegmentRequest>& requests) = 0;
  absl::StatusOr<protocol::SegmentStatus> CreateSegment(
      const protocol::CreateSegmentRequest& request) {
    return std::move(CreateSegments({request}).front());
  }
  virtual absl::Status DropSegment(const protocol::DropSegmentRequest& request) = 0;
  virtual absl::StatusOr<protocol::ReadLogReply> ReadLog(
      const protocol::ReadLogRequest& request) = 0;
  virtual absl::StatusOr<protocol::ReadPagesReply> ReadPages(
      const protocol::ReadPagesRequest& request) = 0;
  virtual absl::StatusOr<protocol::CopyPagesReply> CopyPages(
      const protocol::CopyPagesRequest& request) = 0;

  // --- for whoever fetches from peers what this node lacks (gossip_runner.h); these block for the
  // disk. A failed write ends the node.
  // Keeps versions that a peer gave, not synced. With a run, they count only after FinishRun.
  virtual absl::Status StorePages(SegmentId segment,
                                  const std::vector<protocol::CopyPagesReply::Page>& pages,
                                  PageRun* run) = 0;
  absl::Status StorePages(SegmentId segment,
                          const std::vector<protocol::CopyPagesReply::Page>& pages) {
    return StorePages(segment, pages, /*run=*/nullptr);
  }
  // SegmentStore::BeginPageRun and PageRun::Finish.
  virtual std::unique_ptr<PageRun> BeginRun(SegmentId segment) = 0;
  virtual absl::Status FinishRun(std::unique_ptr<PageRun> run) = 0;
  // DATA_LOSS: one of them is not there.
  virtual absl::Status ReadBack(SegmentId segment, const Rebuild::ReadBack& what) = 0;
  // Flushes page versions, then Segment::MoveLogStart.
  virtual absl::Status BeginLogAt(SegmentId segment, IncarnationId incarnation,
                                  const LogStart& to) = 0;
  // SegmentStore::DropOlderVersions.
  virtual absl::Status DropOlderVersions(SegmentId segment, std::span<const PageVersion> kept) = 0;
  // What Status() tells of a rebuild; nothing: there is none any more.
  virtual void SetRebuild(SegmentId segment, std::optional<protocol::RebuildProgress> progress) = 0;
  // The same for the whole catch-up.
  virtual void SetCatchUp(SegmentId segment, std::optional<protocol::CatchUpProgress> progress) = 0;
  // Adds to SegmentStatus::repaired.
  virtual void CountRepaired(SegmentId segment, const protocol::RepairSources& more) = 0;
  // A copy has advanced; see SegmentStatus::repair_steps.
  virtual void CountRepairStep() = 0;
  // How many damaged page versions are yet to be replaced, for Status().
  virtual void SetDamagedPages(SegmentId segment, size_t count) = 0;
  // Stored page versions that reads and scrubbing found damaged, each once.
  virtual std::vector<std::pair<SegmentId, DamagedPage>> TakeDamagedPages() = 0;
  // All but the read floor, which is durable. DATA_LOSS: the image is not there, nothing was
  // dropped.
  virtual absl::Status ReplacePage(SegmentId segment, const PageRepair::Replace& replace) = 0;

  // Called when a batch or heartbeat was taken in and the segment lacks records (Segment::HasGap),
  // or when damage was met; must return at once. Once SetGapHook returns, the hook before is not
  // called any more. Empty: none.
  virtual void SetGapHook(std::function<void()> hook) = 0;

  virtual const std::string& name() const = 0;
  protocol::NodeStatus Status() const { return StatusOf(std::nullopt); }
  // Lists only the segments of `pg`, if it is given.
  virtual protocol::NodeStatus StatusOf(std::optional<PgId> pg) const = 0;
  // Of the segments that have a gap, and of `others`, in the order of their ids.
  virtual std::vector<protocol::SegmentStatus> StatusOfGaps(
      const std::set<SegmentId>& others) const = 0;
  // That have a segment here, ascending.
  virtual std::vector<VolumeId> Volumes() const = 0;
  // In the order of the segments' ids. It may read the disk, and waits for no commit.
  virtual std::vector<SegmentUsage> Usage() const = 0;
  virtual StorageNodeCounters counters() const = 0;
  virtual const Scheduler& scheduler() const = 0;
};

}  // namespace sextant::storage

// CacheWarmer fills the page cache in the background: from the cache of the node's previous role,
// and on a reader with the writer's hot pages. docs/design/protocol.md, "Warm caches".
//
// A kept version enters the cache as if a segment had answered with it at the recovered VDL, so the
// writer may commit meanwhile. Thread-safety: all methods from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "common/protocol/redo_messages.h"
#include "common/run/periodic_task.h"
#include "compute-node/pages/volume_reads.h"

namespace sextant::compute {

class CacheWarmer {
 public:
  struct Plan {
    std::shared_ptr<PageCache> former;  // It may be null.
    // If this is set, the former heads are kept as of `recovered_vdl`. It adds the pages that the
    // next part of the log changes, and returns whether that was the last part.
    std::function<absl::StatusOr<bool>(absl::flat_hash_set<PageNo>*)> read_changes = nullptr;
    Lsn recovered_vdl = {};
    bool may_fetch = true;
    // If this is set, it asks the writer for its hot pages. Take gets the answer.
    std::function<void(protocol::HotPagesRequest)> ask = nullptr;
  };
  struct Progress {
    std::optional<double> share;  // of the writer's hot pages; empty: it has not listed them
    bool is_warming = false;      // Waiting would make the cache much warmer.
  };

  CacheWarmer(PageVolume* volume, PageCache* cache, VolumeReads* reads)
      : volume_(*volume), cache_(*cache), reads_(*reads) {}

  // The volume is open. It may be called with the volume's mutex.
  void Start(Plan plan);
  // The reads are shut down.
  void Stop() { task_.Stop(); }
  void Take(protocol::HotPages list);
  Progress progress() const;

 private:
  struct Tally {
    uint64_t listed = 0, held = 0, added = 0;  // The last counts what was fetched into free space.
  };

  // Each of these returns the pause before the next step.
  absl::Duration Step();
  absl::Duration ReadChanges();
  absl::Duration TakeFormerShard();
  absl::Duration FetchListed();
  absl::Duration FetchFormerOr(absl::Duration rest);
  absl::Duration FollowList();
  // It returns nothing if a fetch has failed.
  std::optional<absl::Duration> FetchSome(std::vector<PageNo>* wanted, Tally* tally);
  bool Fetch(const std::vector<PageNo>& pages);
  void Publish(bool is_warming);

  PageVolume& volume_;
  PageCache& cache_;
  VolumeReads& reads_;

  // Only the task uses these.
  Plan plan_;
  Instant log_read_at_, rests_until_;
  absl::flat_hash_set<PageNo> changed_;
  bool keeps_heads_ = false;
  size_t former_shard_ = 0;
  std::vector<PageNo> wanted_, former_pages_;
  uint32_t round_ = 0;
  Tally tally_;
  double listed_part_ = 1;  // of the writer's cache, in this round
  double last_share_ = 0;

  mutable std::mutex mutex_;  // of what follows
  protocol::HotPagesRequest request_;
  std::optional<Instant> asked_at_;
  std::optional<protocol::HotPages> answer_;
  Progress progress_;
  run::PeriodicTask task_;
};

// The writer's answer to a request.
protocol::HotPages ListHotPages(const PageCache& cache, protocol::HotPagesRequest request);

}  // namespace sextant::compute

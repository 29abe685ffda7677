// WriterAppends: puts mini-transactions into the log, those of this node and, on a mirror, copies
// of another region's.
//
// One step gives a commit its LSNs, publishes its pages to the cache and moves the head. A read
// point therefore never shows a commit whose pages are missing. Pages are compared before that
// step, without the mutex.
//
// Thread-safety: all methods from any thread, without the volume's mutex, which guards its state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "common/run/timer_queue.h"
#include "compute-node/pages/page_cache.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/redo/commit_clock.h"
#include "compute-node/redo/redo_ring.h"
#include "compute-node/volume/commit_history.h"
#include "compute-node/volume/writer_state.h"
#include "compute-node/writer/commit_group.h"

namespace sextant::compute {

class WriterAppends {
 public:
  WriterAppends(WriterState* state, run::TimerQueue* timers, PageCache* cache, RedoRing* ring,
                CommitHistory* history)
      : state_(*state),
        timers_(*timers),
        cache_(*cache),
        ring_(*ring),
        history_(*history),
        group_(state->options().commit_delay) {}

  // See WriterVolume's Append, AppendGathered, AppendCopy and IsNewest.
  absl::StatusOr<Lsn> Append(std::vector<PageWrite> writes, bool is_gathered);
  absl::Status AppendCopy(Lsn first_lsn, std::vector<page::PageChange>* changes);
  bool IsNewest(PageNo page, Lsn lsn) const;
  void EndCommitGroup();

 private:
  struct Prepared;
  struct Written {
    Lsn lsn;
    uint32_t deltas = 0;  // since the last full image
  };

  bool is_branch() const { return state_.options().parent != nullptr; }
  absl::StatusOr<Prepared> Prepare(std::vector<PageWrite> writes) const;
  // With the mutex.
  absl::Status CheckFirstPart(const Prepared& mtr) const;
  absl::Status CheckLaterPart() const;
  void BoundDeltas(const page::PageImage& after, page::PageChange* change);
  void AppendPart(Prepared* mtr, size_t begin, size_t end);
  void JoinGroup(uint64_t bytes, size_t waiting);
  void ArmGroupTimer(Instant now);
  void Publish(AppendedMtr mtr, const protocol::DurableStep& time);

  WriterState& state_;
  run::TimerQueue& timers_;
  PageCache& cache_;
  RedoRing& ring_;
  CommitHistory& history_;
  CommitGroup group_;
  bool has_group_timer_ = false;
  // The newest LSN of every page written since the opening. The base of a write must have it. A
  // page that is not listed is as recovery left it.
  absl::flat_hash_map<PageNo, Written> written_;
  bool is_between_parts_ = false;  // of a large mini-transaction
  StampReader copied_stamps_;      // on a mirror
};

}  // namespace sextant::compute

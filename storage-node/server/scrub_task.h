// ScrubTask: reads and verifies everything at rest, a little at a time.
//
// The shell around Scrub (storage-node/segment/scrub.h), one per segment, in turn; what it finds
// goes to the DamageBook. It also runs the store's checks of its files, and removes the files that
// were set aside once it has verified their replacement. Internal to server/; runs on the upkeep
// thread.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/rate_budget.h"
#include "storage-node/segment/scrub.h"
#include "storage-node/server/damage_book.h"
#include "storage-node/server/node_counters.h"
#include "storage-node/server/segment_slot.h"
#include "storage-node/server/upkeep_runner.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

class ScrubTask : public UpkeepTask {
 public:
  // Pointers outlive the task.
  ScrubTask(const UpkeepOptions& options, SegmentStore* store, DamageBook* book,
            StorageNodeCounters* counters, std::function<std::vector<SegmentSlot*>()> slots);

  Step Work(Instant now, Shift* shift) override;

  // The time that a pass needs, if one has outlasted the interval; otherwise zero. Any thread may
  // call it.
  absl::Duration late_pass_time() const { return absl::Seconds(late_pass_seconds_.load()); }

 private:
  void CheckInterval(Instant now);
  // These return the bytes that were read; nullopt if nothing is due.
  std::optional<uint64_t> CheckFile(Instant now);
  std::optional<uint64_t> VerifySegment(const std::vector<SegmentSlot*>& slots, Instant now);
  void RemoveReplacedFiles(const std::vector<SegmentSlot*>& slots);
  bool IsVerifiedWhole(SegmentSlot* slot);

  // Bytes that were read.
  uint64_t VerifyLog(SegmentSlot* slot, Scrub* scrub, const Scrub::VerifyLog& step);
  uint64_t VerifyPages(SegmentSlot* slot, Scrub* scrub, const Scrub::VerifyPages& step,
                       Instant now);
  // Verifies what lies at one position, where those records are thought to lie; its bytes.
  uint64_t VerifyBatch(SegmentSlot* slot, LogPosition position,
                       const std::vector<RecordLocation>& records);

  const ScrubOptions options_;
  const absl::Duration listing_interval_;
  SegmentStore* const store_;
  DamageBook* const book_;
  StorageNodeCounters* const counters_;
  const std::function<std::vector<SegmentSlot*>()> slots_;
  const uint64_t bytes_per_second_;
  RateBudget budget_;
  Instant next_interval_check_ = Instant::Min();
  std::atomic<int64_t> late_pass_seconds_ = 0;
  std::map<SegmentId, Scrub> scrubs_;
  size_t turn_ = 0;
  std::deque<FileCheck> file_checks_;
  Instant next_file_pass_ = Instant::Min();
  uint64_t files_lead_bytes_ = 0;  // files and segments share the budget equally
  std::vector<std::string> set_aside_;
  Instant next_listing_ = Instant::Min();
  std::set<SegmentId> with_damaged_pages_;  // found since the segment's entry in scrubs_ was made
};

}  // namespace sextant::storage

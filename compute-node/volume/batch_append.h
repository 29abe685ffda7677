// Appends a series of mini-transactions, each of which is planned on the newest pages.
//
// The write lock is taken once for as many of them as have their pages in memory. No page is waited
// for under the lock: a miss releases it, fetches the pages, and plans again. Nothing blocks.
// Internal to volume/.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "compute-node/records/log_space.h"
#include "compute-node/volume/mtr_appender.h"
#include "compute-node/volume/write_lock.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::compute {

struct MtrPlan {
  size_t count = 1;  // of the series' mini-transactions; several are appended as one
  absl::Status refusal;
  std::vector<PageWrite> writes;
  std::optional<RoomUse> room;  // it is refused unless the disks have room for that use
  // A refusal tells of the record logs, so only a node that is still the writer may give it.
  bool reads_logs = false;
};

class MtrSeries {
 public:
  virtual ~MtrSeries() = default;

  virtual size_t size() const = 0;
  // For the write lock, and for each page.
  virtual absl::Duration TimeoutAt(size_t index) const = 0;
  // Refuses what is wrong whatever the pages contain.
  virtual absl::Status Check(size_t index) const { return absl::OkStatus(); }
  // Under the write lock. The plan is dropped if `pages` has failed.
  virtual MtrPlan Plan(size_t index, records::PageSource* pages) = 0;
  // The mini-transaction waits for pages, and those behind it may fetch theirs meanwhile.
  virtual void PrefetchFrom(size_t index) {}
};

void AppendSeries(WriterVolume* volume, WriteLock* write_lock, std::unique_ptr<MtrSeries> series,
                  MtrAppender::Progress progress);

// Adds the changes of the logs to the plan.
void AddChanges(records::LogSpace space, MtrPlan* plan);

}  // namespace sextant::compute

// PageReader: reads the pages of one connection from its volume, and counts what that costs.
//
// A page that is not in memory is a miss. The reader then waits inside SQLite, or fails the read,
// so that the request can wait outside SQLite and run again (request_run.h).
//
// Thread-safety: none; it belongs to one connection.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/sql/session_file.h"

namespace sextant::sql {

class Lookahead;
class ScoutPool;

struct PageVersion {
  PageNo page;
  Lsn lsn;

  auto operator<=>(const PageVersion&) const = default;
};

class PageReader {
 public:
  using OnMiss = SessionFile::OnMiss;
  static constexpr size_t kMaxListedReads = 32768;

  PageReader(compute::PageVolume* volume, ScoutPool* scouts, ReadFailure* failure,
             std::function<bool()> is_cancelled);
  ~PageReader();

  // --- What a miss does
  void SetOnMiss(OnMiss on_miss);
  OnMiss on_miss() const { return on_miss_; }
  // With kFailUnderLock, a read waits all the same while this says no.
  void SetMayFailWrite(std::function<bool()> may_fail) { may_fail_write_ = std::move(may_fail); }
  // Counts work that a failure would waste, in units of about one page read.
  void CountWork(int units) { work_left_ -= units; }
  // How long a read may wait, from the next Adopt on.
  void SetPatience(absl::Duration patience) { patience_ = patience; }
  std::optional<absl::Duration> patience() const { return patience_; }

  // --- Reading. Each view must have passed Adopt.
  void Adopt(compute::ReadView& view);
  absl::StatusOr<compute::PageRef> Read(compute::ReadView& view, PageNo page);
  // The same, for a page that SQLite's statement reads. `end` is that of the database.
  absl::StatusOr<compute::PageRef> ReadLookingAhead(compute::ReadView& view, PageNo page,
                                                    PageNo end, bool is_writing);
  // Brings the missed page and `others` into memory, and calls `done` as PageVolume::ReadPageAsync
  // does, with the first error.
  void Fetch(const compute::ReadView& view, PageNo missed, const std::vector<PageNo>& others,
             std::function<void(absl::Status)> done);
  // From now on, the scans of a write displace no other pages either.
  void SetReadsOnce() { reads_once_ = true; }
  Lookahead& lookahead() { return *lookahead_; }

  // --- What was read
  // ReadLookingAhead adds each page to `pages`, up to kMaxListedReads; null: no longer. SQLite's
  // own cache hides reads from this list once the transaction writes.
  void ListReads(std::vector<PageVersion>* pages) { listed_reads_ = pages; }
  // These two are as in SessionFile.
  absl::Duration TakeReadTime();
  PageCosts TakeCosts();

 private:
  // DEADLINE_EXCEEDED: the page is not in memory.
  absl::StatusOr<compute::PageRef> ReadCached(compute::ReadView& view, PageNo page);
  bool FailsOnMiss() const;
  absl::StatusOr<compute::PageRef> Await(compute::ReadView& view, PageNo page);
  absl::StatusOr<compute::PageRef> AwaitWithOthers(compute::ReadView& view, PageNo page, PageNo end,
                                                   bool is_writing);
  void List(PageVersion version);

  compute::PageVolume& volume_;
  ReadFailure& failure_;
  std::optional<absl::Duration> patience_;
  OnMiss on_miss_ = OnMiss::kWait;
  std::function<bool()> may_fail_write_;
  int64_t work_left_ = 0;  // until kFailUnderLock waits
  bool reads_once_ = false;
  int reads_to_time_ = 0;
  absl::Duration read_time_;
  PageCosts costs_;
  const std::unique_ptr<Lookahead> lookahead_;
  std::vector<PageVersion>* listed_reads_ = nullptr;
};

}  // namespace sextant::sql

// CollectRound is a state machine: one round of collection, in an order that a crash may cut. Core.
//
// docs/design/storage.md, "Collection". First a version of every page of the plan is made and
// kept, then all are flushed, then each is read back (a lost or misdirected write must be found
// while the log can still replace it); only then may the log begin at `through`, and only when that
// is durable do older versions go. Whatever the round was cut short at, everything it relied on is
// still there, and the next round does it again. Any error ends the round.
//
// The shell carries out `step()` and tells of it. A step takes a limited number of pages, so that
// the shell can pause in between.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "absl/status/status.h"
#include "common/base/ids.h"
#include "common/log/lsn.h"
#include "storage-node/segment/segment.h"

namespace sextant::storage {

class CollectRound {
 public:
  enum class Step {
    kMakeVersions,  // of pages() as of through(): Segment::PlanVersion, PageFold, WritePage; Made()
    kFlush,         // FlushPages; Done()
    kReadBack,      // ReadBackPages(versions(), through()); ReadBack()
    kMoveLogStart,  // Segment::MoveLogStart(to()); Done() once it was answered OK
    kDropVersions,  // DropOlderVersions(versions()); Done()
    kFinished,
  };

  // kMakeVersions takes `pages_per_pass` at a time, because it reads the log once for them.
  CollectRound(CollectPlan plan, size_t pages_per_pass, size_t pages_per_step);

  Step step() const { return step_; }
  // Of the step, ascending.
  std::span<const PageNo> pages() const;
  std::span<const PageVersion> versions() const;
  Lsn through() const { return plan_.through; }
  LogStart to() const { return {.lsn = plan_.through}; }
  size_t page_count() const { return plan_.pages.size(); }
  // Of the log that goes, and the part of it that corresponds to the versions made so far.
  uint64_t bytes() const { return plan_.bytes; }
  uint64_t bytes_done() const;

  // Once for each of pages(), in their order: the version made is of this LSN, and `has_older`
  // unless the page is known to have had no stored version. ABORTED: it cannot be one as of
  // through(), the log starts later by now (a rebuild came to its end); the round must end.
  absl::Status Made(Lsn version, bool has_older);
  // What ReadBackPages found. An error (returned as it came): a version that was made is not
  // there; the round must end.
  absl::Status ReadBack(const absl::Status& found);
  void Done();

 private:
  // Those that the step goes through.
  const std::vector<PageVersion>& AllVersions() const;
  void NextVersions(Step then);

  CollectPlan plan_;
  size_t pages_per_pass_, pages_per_step_;
  Step step_ = Step::kMakeVersions;
  size_t at_ = 0;                       // in AllVersions()
  std::vector<PageVersion> made_;       // in the plan's order
  std::vector<PageVersion> replacing_;  // those of them that have older versions
};

}  // namespace sextant::storage

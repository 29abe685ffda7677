// What a staged commit and a large VACUUM share: the volume as they see it, and its growth by free
// pages. Both only compute pages; page_appender.h does the reading, writing and waiting.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/sql/space/truncation_note.h"

namespace sextant::sql {

using PageImages = std::map<PageNo, std::string>;

class StagingTarget {
 public:
  virtual ~StagingTarget() = default;

  // As of the last commit.
  virtual absl::StatusOr<compute::PageRef> Read(PageNo page) = 0;
  virtual void Prefetch(const std::vector<PageNo>& pages) = 0;
  // Makes sure that the database may grow over the pages [begin, end).
  virtual absl::Status Reach(PageNo begin, PageNo end) = 0;
  // Writes a leaf of the free list, with the next Flush at the latest.
  virtual absl::Status Put(PageNo page, std::string bytes, compute::RoomUse use) = 0;
  virtual absl::Status Flush(compute::RoomUse use) = 0;
  // Appends the pages and the note of `cut` as one mini-transaction. An error: it has not.
  virtual absl::Status Commit(PageImages images, compute::RoomUse use, CutPages cut) = 0;
};

// Page one of a database without tables, in the format of `model`. A new volume needs it before
// anything can be staged or prepared there.
std::string EmptyDatabaseLike(std::string_view model);

// Grows the database by free pages, and hands out the leaves among them.
class StagingArea {
 public:
  // It hands out no page below `floor`.
  StagingArea(StagingTarget* target, std::string page_one, PageNo floor);

  PageNo end() const;
  // The new pages that it will never hand out, and those that it has not handed out yet.
  std::deque<PageNo>& skipped() { return skipped_; }
  std::deque<PageNo>& available() { return available_; }

  absl::StatusOr<PageNo> Take();
  // It goes further only where a database cannot end.
  absl::Status GrowTo(PageNo limit);

 private:
  absl::Status Reach(PageNo limit);
  absl::Status AddTrunk(PageNo limit);

  StagingTarget& target_;
  std::string page_one_;
  const PageNo floor_;
  PageNo reached_;
  std::deque<PageNo> skipped_, available_;
};

}  // namespace sextant::sql

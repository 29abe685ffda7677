// VersionWriter: stores the page versions that one round of collection makes.
//
// A long run of pages that had no version, or that mostly had one, goes to a PageRun, which costs a
// fraction of what single versions do. Internal to server/; runs on the upkeep thread.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <vector>

#include "absl/status/status.h"
#include "storage-node/server/segment_reader.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

class VersionWriter {
 public:
  // `store` outlives the writer. A run has at least `least_run_pages`.
  VersionWriter(SegmentStore* store, SegmentId segment, size_t least_run_pages)
      : store_(*store), segment_(segment), least_run_pages_(least_run_pages) {}

  // Pages ascend, also from one call to the next. Errors are those of WritePage and PageRun.
  absl::Status Write(std::span<const PageNo> pages,
                     std::span<const SegmentReader::Version> versions, Shift* shift);
  // Afterwards all versions survive a power loss. Without this call, some are never stored.
  absl::Status Flush();
  // Those that have yet to be read back. A run has verified its own, and a sample of them shows
  // that the store answers from it.
  std::vector<PageVersion> Unverified(std::span<const PageVersion> versions) const;

 private:
  absl::Status FinishRun();

  SegmentStore& store_;
  const SegmentId segment_;
  const size_t least_run_pages_;
  std::unique_ptr<PageRun> run_;
  PageNo last_;  // of the previous call
  size_t run_pages_ = 0;
  std::vector<PageNo> verified_;  // They ascend.
};

}  // namespace sextant::storage

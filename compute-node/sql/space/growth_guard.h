// GrowthGuard: keeps a growing database from taking a page of another engine.
//
// A commit has read the pages that it overwrites anyway, and most were never written. The others
// are judged by their content and age, each by itself, because the leftovers before one have become
// pages of the database by then. A false alarm would stop the database, so whatever may be a
// leftover passes. docs/design/archive.md, "Foreign pages".
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "backup/files/foreign_page_finder.h"
#include "common/base/ids.h"
#include "common/page/delta.h"

namespace sextant::sql {

class GrowthGuard {
 public:
  // `page_one` is from before the growth. A shard has leftovers of prepared commits, which can
  // hold any bytes.
  GrowthGuard(const page::PageImage& page_one, uint64_t volume_pages, bool is_shard);

  // For a page behind the end of the database.
  bool IsForeign(PageNo number, const page::PageImage& image) const;

 private:
  const backup::ForeignPageFinder finder_;
  const Lsn resized_by_;  // no leftover is newer; none: there is no database
  const uint64_t volume_pages_;
  const bool is_shard_;
};

// OUT_OF_RANGE, with what to do.
absl::Status WouldOverwrite(PageNo page);

}  // namespace sextant::sql

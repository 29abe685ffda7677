// Finds pages of another engine beside a volume's SQLite database. A copy of the database would
// leave them out.
#pragma once

#include <cstdint>

#include "backup/files/database_scan.h"
#include "backup/files/foreign_page_finder.h"
#include "client/volume.h"

namespace sextant::backup {

// The checks fail with FAILED_PRECONDITION if the volume has a foreign page. A volume that is
// copied sparsely (sparse_file.h) has none, because its copy leaves nothing out.

absl::Status CheckOnlyDatabase(const page::PageImage& page_one, uint64_t page_count,
                               const ReadWritten& read);
// Through a compute node.
absl::Status CheckOnlyDatabase(client::Volume* volume, const client::ReadPoint& at);

// For a tool that is about to overwrite the pages [first, end): gives it those that are written
// now, until it returns false.
absl::Status VisitWritten(client::Volume* volume, uint64_t first, uint64_t end,
                          const client::Volume::TakeWritten& visit);

}  // namespace sextant::backup

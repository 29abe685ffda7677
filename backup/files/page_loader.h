// PageLoader: the appends of an import, which count only when the volume's first page is written.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/files/database_scan.h"
#include "client/volume.h"
#include "common/log/lsn.h"

namespace sextant::backup {

// It uses physical page numbers. ABORTED: a guarded page was changed by somebody else.
class PageLoader {
 public:
  // `address`: of the writer.
  explicit PageLoader(const std::string& address);

  client::Volume& volume() { return volume_; }

  // Guards the first page, and returns it. FAILED_PRECONDITION: it holds something.
  absl::StatusOr<client::Page> Begin();
  // Every later append requires that the page is still of this LSN.
  void Guard(uint64_t page, uint64_t lsn);
  // `edits` are of pages that are not guarded.
  absl::Status Append(std::vector<client::PageEdit> edits);
  // Appends what `read` gives for the parts of [first, end), from several threads.
  using ReadEdits =
      std::function<absl::StatusOr<std::vector<client::PageEdit>>(uint64_t first, uint64_t count)>;
  absl::Status Load(uint64_t first, uint64_t end, uint32_t page_bytes, const ReadEdits& read,
                    const Progress& progress);
  // Writes the guarded pages in one commit, and returns its LSN. `images` has one for each.
  absl::StatusOr<Lsn> Finish(const std::vector<std::string>& images);

 private:
  client::Volume volume_;
  std::vector<client::PageEdit> guards_;
};

// FAILED_PRECONDITION: the first page of a volume holds something, so no import may begin.
absl::Status CheckIsUnused(const client::Page& first);

}  // namespace sextant::backup

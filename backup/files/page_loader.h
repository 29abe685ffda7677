// PageLoader: the appends of an import, which count only when the volume's first page is written.
//
// Until then a note on the second page says that the volume is incomplete.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/files/database_scan.h"
#include "backup/files/foreign_page_finder.h"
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
  // Replaces `before`, which is the second page, with a new note, and guards that.
  absl::Status Claim(const client::Page& before, ImportClaim claim);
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
  // Every append requires that these pages are still of their LSNs.
  std::vector<client::PageEdit> guards_;
};

// FAILED_PRECONDITION: the first page of a volume holds something, so no import may begin.
absl::Status CheckIsUnused(const client::Page& first);

// Writes the note ahead of an import. FAILED_PRECONDITION: the volume holds something.
absl::Status MarkIncomplete(const std::string& writer);
// Removes that note from a volume that is to stay empty. FAILED_PRECONDITION: it has a part of a
// sparse file.
absl::Status FinishEmpty(const std::string& writer);
// FAILED_PRECONDITION: the volume has the note at that LSN.
absl::Status CheckIsComplete(const std::vector<std::string>& nodes, Lsn at);

}  // namespace sextant::backup

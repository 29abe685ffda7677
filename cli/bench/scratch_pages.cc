// See scratch_pages.h.
#include "cli/bench/scratch_pages.h"

#include <algorithm>
#include <optional>

#include "backup/files/foreign_pages.h"
#include "client/volume.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/scratch.h"

namespace sextant::cli {

absl::Status CheckPagesAreScratch(const std::string& endpoint, uint64_t first, uint64_t count) {
  client::Volume volume({endpoint}, {.preference = client::Preference::kOnly});
  std::optional<uint64_t> used;
  RETURN_IF_ERROR(backup::VisitWritten(&volume, first, first + count,
                                       [&used](uint64_t number, const client::Page& page) {
                                         if (!page::IsBlankOrScratch(page.bytes)) used = number;
                                         return !used;
                                       }));
  if (!used) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Text("the benchmark would overwrite pages ", first, " to ", first + count - 1, ", and page ",
           *used, " holds data that it did not write: use an empty volume or fewer --pages"));
}

void MarkShortEdit(client::PageEdit* edit) {
  client::PageEdit::Range& value = edit->ranges.front();
  if (value.bytes.size() >= page::kScratchMarkBytes) return;
  value.offset = std::max<uint32_t>(value.offset, page::kScratchMarkBytes);
  edit->ranges.insert(edit->ranges.begin(), {.offset = 0, .bytes = page::ScratchMark()});
}

}  // namespace sextant::cli

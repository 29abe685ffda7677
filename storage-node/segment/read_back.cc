// See read_back.h.
#include "storage-node/segment/read_back.h"

#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::storage {

absl::Status CheckReadBack(const PageVersion& written,
                           const absl::StatusOr<std::optional<page::PageImage>>& found) {
  RETURN_IF_ERROR(found.status());
  if (found->has_value() && (*found)->lsn == written.lsn) return absl::OkStatus();
  return absl::DataLossError(
      Text("page ", written.page, ": the version at lsn ", written.lsn,
           " was written but cannot be read back: the data that it replaces is kept"));
}

absl::Status ReadBackPage(SegmentStore* store, SegmentId segment, const PageVersion& written,
                          Lsn at_or_below) {
  return ReadBackPages(store, segment, {&written, 1}, at_or_below);
}

absl::Status ReadBackPages(SegmentStore* store, SegmentId segment,
                           std::span<const PageVersion> written, Lsn at_or_below) {
  std::vector<PageNo> pages;
  for (const PageVersion& version : written) pages.push_back(version.page);
  const std::vector<FoundPage> newest = store->ReadPages(segment, pages, at_or_below);
  const bool needs_second_look = store->MayHaveUnflushedPages();
  for (size_t i = 0; i < written.size(); ++i) {
    const PageVersion& version = written[i];
    RETURN_IF_ERROR(CheckReadBack(version, newest[i]));
    if (!needs_second_look) continue;
    RETURN_IF_ERROR(
        CheckReadBack(version, store->ReadFlushedPage(segment, version.page, version.lsn)));
  }
  return absl::OkStatus();
}

}  // namespace sextant::storage

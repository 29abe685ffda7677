// See page_fold.h. One link checked, one payload applied, at a time.
#include "storage-node/segment/page_fold.h"

#include <utility>

#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::storage {

bool ReplacesPage(const log::RecordView& record, uint32_t page_bytes) {
  if (record.header.is_full_image) return true;
  if (record.payload.size() <= page_bytes) return false;
  uint64_t covered = 0;
  for (std::string_view rest = record.payload; !rest.empty();) {
    uint64_t gap = 0;
    std::string_view bytes;
    if (!GetVarint(&rest, &gap) || gap != 0 || !GetSized(&rest, &bytes)) return false;
    covered += bytes.size();
  }
  return covered == page_bytes;
}

absl::StatusOr<PageFold> PageFold::Start(PageNo page, uint32_t page_bytes,
                                         std::optional<page::PageImage> base) {
  if (!base.has_value()) {
    return PageFold(page, page::PageImage{.lsn = Lsn(), .bytes = std::string(page_bytes, '\0')});
  }
  if (base->bytes.size() != page_bytes) {
    return absl::DataLossError(Text("page ", page, ": stored version at lsn ", base->lsn, " has ",
                                    base->bytes.size(), " bytes, not ", page_bytes));
  }
  return PageFold(page, *std::move(base));
}

absl::Status PageFold::Apply(const log::RecordView& record) {
  const log::RecordHeader& header = record.header;
  if (header.page != page_) {
    return absl::DataLossError(
        Text("page ", page_, ": lsn ", header.lsn, " is a record of page ", header.page));
  }
  if (header.lsn <= image_.lsn) return absl::OkStatus();
  if (header.prev_page_lsn != image_.lsn && !ReplacesPage(record, image_.bytes.size())) {
    return absl::DataLossError(Text("page ", page_, ": page chain broken, lsn ", header.lsn,
                                    " is based on ", header.prev_page_lsn,
                                    ", but the page is at lsn ", image_.lsn));
  }
  if (absl::Status status = page::ApplyPayload(record.payload, header.is_full_image, &image_.bytes);
      !status.ok()) {
    return absl::Status(status.code(),
                        Text("page ", page_, ", lsn ", header.lsn, ": ", View(status.message())));
  }
  image_.lsn = header.lsn;
  ++applied_;
  return absl::OkStatus();
}

}  // namespace sextant::storage

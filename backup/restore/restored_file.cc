// See page_file.h.
#include "backup/restore/restored_file.h"

#include <algorithm>

#include "backup/archive/setting.h"
#include "common/base/status.h"
#include "common/page/scratch.h"
#include "sql/sqlite/page_one.h"

namespace sextant::backup {

absl::StatusOr<std::string> RestoredFile::Read(uint64_t first, uint64_t count) const {
  if (!is_sparse_) {
    ASSIGN_OR_RETURN(std::string pages, file_.ReadAt(first * page_bytes_, count * page_bytes_));
    pages.resize(count * page_bytes_);
    return pages;
  }
  std::string pages;
  for (uint64_t i = 0; i < count; ++i) {
    if (const std::optional<uint64_t> slot = slots_.Find(first + i)) {
      ASSIGN_OR_RETURN(const std::string page, file_.ReadAt(*slot * page_bytes_, page_bytes_));
      pages += page;
    }
    pages.resize((i + 1) * page_bytes_);
  }
  return pages;
}

absl::Status RestoredFile::Write(uint64_t first, std::string_view pages) {
  if (!is_sparse_) return file_.WriteAt(first * page_bytes_, pages);
  for (uint64_t number = first; !pages.empty(); pages.remove_prefix(page_bytes_), ++number) {
    const std::string_view image = pages.substr(0, page_bytes_);
    if (page::IsBlank(image)) {
      slots_.Remove(number);
    } else {
      RETURN_IF_ERROR(file_.WriteAt(slots_.Add(number) * page_bytes_, image));
    }
  }
  return absl::OkStatus();
}

absl::Status RestoredFile::Clear() {
  slots_ = PageSlots();
  return file_.Truncate(0);
}

absl::StatusOr<uint64_t> RestoredFile::Finish() {
  ASSIGN_OR_RETURN(const std::string first, Read(0, 1));
  RETURN_IF_ERROR(sql::CheckPageOne(first, page_bytes_));
  const uint64_t pages = sql::DatabasePages(first);
  RETURN_IF_ERROR(file_.Truncate(pages * page_bytes_));
  const uint64_t setting = SettingPage(page_bytes_).value();
  if (setting < pages) RETURN_IF_ERROR(Write(setting, std::string(page_bytes_, '\0')));
  return pages;
}

absl::Status SparseComparison::Take(uint64_t number, std::string_view page) {
  if (differs_) return absl::OkStatus();
  const uint64_t used = file_.NextUsed(next_).value_or(number);
  ASSIGN_OR_RETURN(const std::string here, file_.Read(number, 1));
  if (used < number || here != page) differs_ = std::min(used, number);
  next_ = number + 1;
  return absl::OkStatus();
}

}  // namespace sextant::backup

// See page_file.h.
#include "backup/restore/page_file.h"

#include "backup/archive/setting.h"
#include "common/base/status.h"
#include "common/sqlite/page_one.h"

namespace sextant::backup {

absl::StatusOr<std::string> PageFile::Read(uint64_t first, uint64_t count) const {
  ASSIGN_OR_RETURN(std::string pages, file_.ReadAt(first * page_bytes_, count * page_bytes_));
  pages.resize(count * page_bytes_);
  return pages;
}

absl::StatusOr<uint64_t> PageFile::Finish() {
  ASSIGN_OR_RETURN(const std::string first, Read(0, 1));
  RETURN_IF_ERROR(sql::CheckPageOne(first, page_bytes_));
  const uint64_t pages = sql::DatabasePages(first);
  RETURN_IF_ERROR(file_.Truncate(pages * page_bytes_));
  const uint64_t setting = SettingPage(page_bytes_).value();
  if (setting < pages) RETURN_IF_ERROR(Write(setting, std::string(page_bytes_, '\0')));
  return pages;
}

}  // namespace sextant::backup

// See database_file.h.
#include "client/extension/database_file.h"

#include <algorithm>
#include <cstring>
#include <new>
#include <utility>

#include "client/extension/complaint.h"
#include "client/extension/forked.h"
#include "client/extension/sqlite.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/sqlite/page_one.h"

namespace sextant::extension {

DatabaseFile::DatabaseFile(absl::StatusOr<Opened> opened) {
  if (!opened.ok()) {
    error_ = opened.status();
    return;
  }
  opened_ = *std::move(opened);
  // SQLite looks at the header before it begins anything; and whoever opens it wants to know now.
  error_ = Begin();
  if (error_.ok()) End();
}

DatabaseFile::~DatabaseFile() {
  if (lock_level_ != SQLITE_LOCK_NONE) Unlock(SQLITE_LOCK_NONE);
  // Not even closed: the sockets are the parent's.
  if (IsForked()) (void)new (std::nothrow) Opened(std::move(opened_));
}

absl::StatusOr<PageRef> DatabaseFile::ReadPageOne() {
  if (opened_.as_of == nullptr) return opened_.database->ReadNewest(read_point_);
  if (page_one_ != nullptr) return page_one_;
  return opened_.database->Read(0, opened_.as_of->lsn());
}

absl::Status DatabaseFile::Begin() {
  if (IsForked()) return ForkedError();
  ASSIGN_OR_RETURN(const PageRef page_one, ReadPageOne());
  RETURN_IF_ERROR(sql::CheckPageOne(page_one->bytes, page_one->bytes.size()));
  const uint64_t read_point =
      opened_.as_of != nullptr ? opened_.as_of->lsn() : page_one->read_point;
  if (read_point != read_point_) ++counter_;
  read_point_ = read_point;
  page_one_ = page_one;
  if (opened_.as_of == nullptr) opened_.database->holds().Begin(read_point_);
  return absl::OkStatus();
}

void DatabaseFile::End() {
  if (opened_.as_of == nullptr && !IsForked()) opened_.database->holds().End(read_point_);
}

int DatabaseFile::Lock(int level) {
  if (!error_.ok()) return Complain(SQLITE_CANTOPEN, error_);
  if (level >= SQLITE_LOCK_RESERVED) {
    return Complain(SQLITE_READONLY,
                    absl::FailedPreconditionError(
                        Text("a database that is opened with vfs=sextant is read-only: send writes "
                             "to the cluster, for example with: sextant sql --endpoints ",
                             opened_.endpoints)));
  }
  if (lock_level_ == SQLITE_LOCK_NONE) {
    if (const absl::Status begun = Begin(); !begun.ok()) return Complain(SQLITE_IOERR_LOCK, begun);
  }
  lock_level_ = std::max(lock_level_, level);
  return SQLITE_OK;
}

int DatabaseFile::Unlock(int level) {
  if (level >= lock_level_) return SQLITE_OK;
  if (level == SQLITE_LOCK_NONE) End();
  lock_level_ = level;
  return SQLITE_OK;
}

int DatabaseFile::Size(int64_t* bytes) const {
  *bytes =
      page_one_ == nullptr
          ? 0
          : static_cast<int64_t>(sql::DatabasePages(page_one_->bytes) * page_one_->bytes.size());
  return SQLITE_OK;
}

int DatabaseFile::Read(char* to, int bytes, int64_t offset) {
  int64_t size = 0;
  Size(&size);
  const int64_t end = std::min<int64_t>(offset + bytes, size);
  int64_t at = offset;
  while (at < end) {
    const int64_t page_bytes = static_cast<int64_t>(page_one_->bytes.size());
    const uint32_t within = static_cast<uint32_t>(at % page_bytes);
    const uint32_t n = static_cast<uint32_t>(std::min(page_bytes - within, end - at));
    const int rc = ReadPage(static_cast<uint64_t>(at / page_bytes), within, n, to + (at - offset));
    if (rc != SQLITE_OK) return rc;
    at += n;
  }
  if (at == offset + bytes) return SQLITE_OK;
  std::memset(to + (at - offset), 0, static_cast<size_t>(offset + bytes - at));
  return SQLITE_IOERR_SHORT_READ;
}

int DatabaseFile::ReadPage(uint64_t page, uint32_t within, uint32_t bytes, char* to) {
  if (page == 0) {
    std::memcpy(to, page_one_->bytes.data() + within, bytes);
    sql::PatchChangeCounter(to, within, bytes, counter_);
    return SQLITE_OK;
  }
  if (IsForked()) return Complain(SQLITE_IOERR_READ, ForkedError());
  absl::StatusOr<PageRef> read = opened_.database->Find(page, read_point_);
  const PageNo end(sql::DatabasePages(page_one_->bytes));
  const std::vector<PageNo> ahead = scans_.BeforeRead(PageNo(page), *read == nullptr, end);
  if (!ahead.empty()) opened_.database->FetchAhead(ahead, read_point_);
  if (*read == nullptr) read = opened_.database->Read(page, read_point_);
  if (!read.ok()) return Complain(SQLITE_IOERR_READ, read.status());
  scans_.AfterRead(PageNo(page), *read);
  std::memcpy(to, (*read)->bytes.data() + within, bytes);
  return SQLITE_OK;
}

}  // namespace sextant::extension

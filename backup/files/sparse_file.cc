// See sparse_file.h. Layout: magic | version u32 | page size u32 | numbered pages | their count u64
// | CRC32C u32 of all that precedes it.
#include "backup/files/sparse_file.h"

#include <fcntl.h>

#include <algorithm>
#include <system_error>

#include "backup/archive/numbered_page.h"
#include "backup/archive/setting.h"
#include "common/base/coding.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/scratch.h"
#include "common/raw/layout.h"
#include "sql/sqlite/page_one.h"

namespace sextant::backup {
namespace {

constexpr std::string_view kSparseMagic = "sextant volume\n\x1a";
constexpr uint32_t kSparseVersion = 1;
constexpr uint64_t kSparseHeaderBytes = kSparseMagic.size() + 8;
constexpr uint64_t kSparseChecksumBytes = 4;
constexpr uint64_t kSparseTrailerBytes = 8 + kSparseChecksumBytes;
constexpr uint64_t kSparsePieceBytes = 1 << 20;

// Of the entry with this index, or of the trailer.
uint64_t SparseOffset(uint32_t page_bytes, uint64_t index) {
  return kSparseHeaderBytes + index * (kPageNumberBytes + page_bytes);
}

std::filesystem::file_time_type ModifiedAt(const std::string& path) {
  std::error_code error;  // then the time is the earliest
  return std::filesystem::last_write_time(path, error);
}

}  // namespace

bool IsCopiedSparsely(std::string_view first_page) {
  return raw::IsRawHeader(first_page) ||
         !sql::CheckPageOne(first_page, static_cast<uint32_t>(first_page.size())).ok();
}

uint64_t FileBytes(const CopiedDatabase& copied) {
  if (!copied.is_sparse) return copied.bytes();
  return SparseOffset(copied.page_bytes, copied.pages) + kSparseTrailerBytes;
}

SparseWriter::SparseWriter(uint32_t page_bytes, TakePages take, Progress progress)
    : take_(std::move(take)),
      progress_(std::move(progress)),
      copied_{.page_bytes = page_bytes, .is_sparse = true},
      pending_(kSparseMagic) {
  PutFixed32(&pending_, kSparseVersion);
  PutFixed32(&pending_, page_bytes);
}

absl::Status SparseWriter::Add(uint64_t number, std::string_view page) {
  const bool is_setting = PageNo(number) == SettingPage(copied_.page_bytes) && HoldsSetting(page);
  if (is_setting || page::IsBlank(page)) return absl::OkStatus();
  PutNumberedPage(&pending_, number, page);
  ++copied_.pages;
  if (pending_.size() < kSparsePieceBytes) return absl::OkStatus();
  if (progress_) progress_(copied_.bytes(), 0);
  checksum_ = Crc32c(pending_, checksum_);
  RETURN_IF_ERROR(take_(pending_));
  pending_.clear();
  return absl::OkStatus();
}

absl::StatusOr<CopiedDatabase> SparseWriter::Finish(Lsn lsn) {
  PutFixed64(&pending_, copied_.pages);
  PutFixed32(&pending_, Crc32c(pending_, checksum_));
  RETURN_IF_ERROR(take_(pending_));
  copied_.lsn = lsn;
  return copied_;
}

bool SparseFile::IsSparseFile(const std::string& path) {
  const absl::StatusOr<file::File> opened = file::File::Open(path, O_RDONLY | O_NONBLOCK);
  return opened.ok() && opened->ReadAt(0, kSparseMagic.size()).value_or("") == kSparseMagic;
}

absl::StatusOr<SparseFile> SparseFile::Open(const std::string& path, const Progress& progress) {
  ASSIGN_OR_RETURN(file::File opened, file::File::Open(path, O_RDONLY));
  SparseFile sparse(std::move(opened));
  sparse.modified_ = ModifiedAt(path);
  RETURN_IF_ERROR(sparse.ReadSizes());
  RETURN_IF_ERROR(sparse.CheckChecksum(progress));
  ASSIGN_OR_RETURN(const std::vector<client::PageEdit> first,
                   sparse.Read(0, std::min<uint64_t>(sparse.pages_, 1)));
  sparse.is_raw_ = !first.empty() && PageNo(first.front().page) == raw::kHeaderPage &&
                   raw::IsRawHeader(first.front().image.value_or(""));
  return sparse;
}

absl::Status SparseFile::Damaged(std::string_view how) const {
  return absl::DataLossError(Text(path(), " is damaged: ", how));
}

absl::Status SparseFile::ReadSizes() {
  ASSIGN_OR_RETURN(size_, file_.Size());
  ASSIGN_OR_RETURN(const std::string header, file_.ReadAt(0, kSparseHeaderBytes));
  std::string_view in = header;
  std::string_view magic;
  uint32_t version = 0;
  if (!GetBytes(&in, kSparseMagic.size(), &magic) || magic != kSparseMagic ||
      !GetFixed32(&in, &version) || !GetFixed32(&in, &page_bytes_)) {
    return Damaged("it has no header");
  }
  if (version != kSparseVersion) {
    return absl::UnimplementedError(
        Text(path(), " has format ", version, ", which needs a later release of sextant"));
  }
  ASSIGN_OR_RETURN(const std::string trailer,
                   file_.ReadAt(size_ - kSparseTrailerBytes, kSparseTrailerBytes));
  in = trailer;
  const bool is_whole = GetFixed64(&in, &pages_) && GetFixed32(&in, &checksum_) && pages_ < size_ &&
                        size_ == SparseOffset(page_bytes_, pages_) + kSparseTrailerBytes;
  return is_whole ? absl::OkStatus() : Damaged("it is cut short, or its length is wrong");
}

absl::Status SparseFile::CheckChecksum(const Progress& progress) const {
  const uint64_t end = size_ - kSparseChecksumBytes;
  uint32_t checksum = 0;
  for (uint64_t offset = 0; offset < end; offset += kSparsePieceBytes) {
    ASSIGN_OR_RETURN(const std::string piece,
                     file_.ReadAt(offset, std::min(kSparsePieceBytes, end - offset)));
    checksum = Crc32c(piece, checksum);
    if (progress) progress(offset + piece.size(), end);
  }
  return checksum == checksum_ ? absl::OkStatus() : Damaged("its checksum differs");
}

absl::StatusOr<std::vector<client::PageEdit>> SparseFile::Read(uint64_t first,
                                                               uint64_t count) const {
  ASSIGN_OR_RETURN(const std::string bytes, file_.ReadAt(SparseOffset(page_bytes_, first),
                                                         count * (kPageNumberBytes + page_bytes_)));
  std::string_view in = bytes;
  std::vector<client::PageEdit> pages(count);
  for (client::PageEdit& edit : pages) {
    std::string_view image;
    if (!GetNumberedPage(&in, page_bytes_, &edit.page, &image)) return Damaged("it is cut short");
    edit.image = image;
  }
  return pages;
}

absl::Status SparseFile::CheckUnchanged() const {
  if (file_.Size().value_or(0) == size_ && ModifiedAt(path()) == modified_) return absl::OkStatus();
  return absl::AbortedError(Text(path(), " was written to while it was read: import it again"));
}

}  // namespace sextant::backup

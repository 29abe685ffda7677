// See journal_directory.h.
#include "storage-node/store/journal/journal_directory.h"

#include <fcntl.h>
#include <spdlog/spdlog.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <optional>

#include "absl/strings/str_format.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "storage-node/store/commit_failpoints.h"
#include "storage-node/store/journal/journal_frame.h"
#include "storage-node/store/uncached_file.h"

namespace sextant::storage {
namespace {

// A new file has this name until it is complete, so that a start never lists half a file.
constexpr char kDraft[] = "/new";
// Zeros are written in small chunks, because a commit's sync waits for the chunk in progress.
constexpr uint64_t kZerosAtOnce = 128 << 10;
// Where a file is only allocated, frames up to this size write zeros ahead for those that follow.
// With the most zeros, fewer than one in a hundred frames of one block then change metadata.
constexpr uint64_t kSmallFrameBytes = 16 << 10, kMostZerosAhead = 512 << 10;

absl::Status FillWithZeros(const std::string& path, uint64_t bytes,
                           const std::function<bool()>& has_time) {
  ASSIGN_OR_RETURN(const file::File buffered, file::File::Open(path, O_RDWR | O_CREAT | O_TRUNC));
  AlignedBuffer zeros;
  const auto write = [&](const file::File& file, uint64_t at, uint64_t size) {
    return file.WriteAt(at, {zeros.Get(size), size});
  };
  const uint64_t head = std::min<uint64_t>(bytes, kMaxSectorBytes);
  // UncachedFile finds the sector size by reading the start of the file.
  RETURN_IF_ERROR(write(buffered, 0, head));
  ASSIGN_OR_RETURN(const UncachedFile rest, UncachedFile::Open(path, O_RDWR));
  uint64_t at = head;
  for (; at < bytes && has_time(); at += kZerosAtOnce) {
    RETURN_IF_ERROR(write(rest.file(), at, std::min(kZerosAtOnce, bytes - at)));
  }
  const int error = at < bytes ? ::posix_fallocate(buffered.fd(), at, bytes - at) : 0;
  if (error != 0) return file::Error("extend", path, error);
  return buffered.Sync();
}

// File systems report space that is only allocated as a hole, unless the page cache has it.
uint64_t WrittenBytes(const file::File& file, uint64_t size) {
  const off_t hole = ::lseek(file.fd(), 0, SEEK_HOLE);
  return hole < 0 ? size : static_cast<uint64_t>(hole);
}

class DiskFile final : public JournalFile {
 public:
  DiskFile(file::File buffered, UncachedFile uncached, uint64_t size)
      : buffered_(std::move(buffered)),
        uncached_(std::move(uncached)),
        size_(size),
        written_(WrittenBytes(buffered_, size)) {}

  uint64_t size() const override { return size_; }
  uint32_t sector_bytes() const override { return uncached_.sector_bytes(); }

  // The statx calls request no timestamps, because the next write would then change the inode.
  bool IsInPlace() const override {
    struct statx open = {}, named = {};
    if (::statx(buffered_.fd(), "", AT_EMPTY_PATH, STATX_INO, &open) != 0) return false;
    if (::statx(AT_FDCWD, buffered_.path().c_str(), 0, STATX_INO | STATX_SIZE, &named) != 0) {
      return false;
    }
    return named.stx_ino == open.stx_ino && named.stx_size >= size_;
  }

  absl::Status Write(uint64_t offset, std::string_view blocks) override {
    SEXTANT_CHECK(offset + blocks.size() <= size_) << "a write would extend " << buffered_.path();
    if (failpoint::ack_before_sync.IsOn()) return buffered_.WriteAt(offset, blocks);
    if (!uncached_.is_direct()) {
      RETURN_IF_ERROR(buffered_.WriteAt(offset, blocks));
      return buffered_.Sync();
    }
    thread_local AlignedBuffer buffer;
    const uint64_t zeros = TakeZerosAhead(offset + blocks.size(), blocks.size());
    char* const aligned = buffer.Get(blocks.size() + zeros);
    std::memcpy(aligned, blocks.data(), blocks.size());
    std::memset(aligned + blocks.size(), 0, zeros);
    return uncached_.file().WriteAt(offset, {aligned, blocks.size() + zeros});
  }

  absl::StatusOr<std::string> Read(uint64_t offset, size_t bytes) override {
    absl::StatusOr<std::string> cached = buffered_.ReadAt(offset, bytes);
    // The page cache also fails if a neighbour in a large page is unreadable.
    return cached.ok() ? cached : uncached_.Read(offset, bytes);
  }
  absl::StatusOr<std::string> ReadFromDisk(uint64_t offset, size_t bytes) override {
    return uncached_.Read(offset, bytes);
  }

 private:
  // Returns the zeros to write behind a frame. They grow with the run of small frames before it, so
  // a few small frames among large ones waste little.
  uint64_t TakeZerosAhead(uint64_t end, uint64_t frame_bytes) {
    const uint64_t run = frame_bytes <= kSmallFrameBytes ? small_bytes_ : 0;
    small_bytes_ = frame_bytes <= kSmallFrameBytes ? run + frame_bytes : 0;
    if (end <= written_) return 0;
    written_ = std::min(end + std::min(run, kMostZerosAhead), size_);
    return written_ - end;
  }

  const file::File buffered_;
  const UncachedFile uncached_;
  const uint64_t size_;
  uint64_t written_;          // The rest is only allocated.
  uint64_t small_bytes_ = 0;  // of the frames since the last large one
};

// UnreadableFile represents a file whose inode is damaged, so that the start can set it aside.
class UnreadableFile final : public JournalFile {
 public:
  explicit UnreadableFile(const absl::Status& why) : error_(absl::DataLossError(why.message())) {}

  uint64_t size() const override { return kJournalBlockBytes; }
  uint32_t sector_bytes() const override { return kJournalBlockBytes; }
  bool IsInPlace() const override { return false; }
  absl::Status Write(uint64_t, std::string_view) override { return error_; }
  absl::StatusOr<std::string> Read(uint64_t, size_t) override { return error_; }
  absl::StatusOr<std::string> ReadFromDisk(uint64_t, size_t) override { return error_; }

 private:
  const absl::Status error_;
};

std::string FileNameOf(const JournalFileName& name) {
  return absl::StrFormat("%016x-%016x.journal", name.turn.value(), name.salt);
}

std::optional<JournalFileName> ParseFileName(const std::string& text) {
  constexpr size_t kDigits = 16;
  if (text.size() <= 2 * kDigits) return std::nullopt;
  uint64_t turn = 0, salt = 0;
  std::from_chars(text.data(), text.data() + kDigits, turn, 16);
  std::from_chars(text.data() + kDigits + 1, text.data() + 2 * kDigits + 1, salt, 16);
  const JournalFileName name{JournalTurn(turn), salt};
  return FileNameOf(name) == text ? std::optional(name) : std::nullopt;
}

}  // namespace

std::string JournalDirectory::PathOf(const JournalFileName& name) const {
  return Text(path_, "/", FileNameOf(name));
}

absl::StatusOr<std::vector<JournalFileName>> JournalDirectory::List() {
  std::vector<JournalFileName> names;
  std::error_code error;
  for (std::filesystem::directory_iterator it(path_, error), end; !error && it != end;
       it.increment(error)) {
    if (const auto name = ParseFileName(it->path().filename().string())) names.push_back(*name);
  }
  if (error == std::errc::no_such_file_or_directory && names.empty()) return names;
  if (error) return file::Error("list", path_, error.value());
  // A killed process may not have synced the directory, or its last change of a name.
  RETURN_IF_ERROR(file::SyncParent(path_));
  RETURN_IF_ERROR(file::SyncDirectory(path_));
  std::ranges::sort(names);
  return names;
}

absl::StatusOr<std::shared_ptr<JournalFile>> JournalDirectory::Open(const JournalFileName& name) {
  const std::string path = PathOf(name);
  struct stat info = {};
  const int error = ::stat(path.c_str(), &info) == 0 ? 0 : errno;
  if (error != ENOENT && !IsUnreadable(error)) return OpenIntact(name);
  return std::shared_ptr<JournalFile>(
      std::make_shared<UnreadableFile>(file::Error("open", path, error)));
}

absl::StatusOr<std::shared_ptr<JournalFile>> JournalDirectory::OpenIntact(
    const JournalFileName& name) {
  ASSIGN_OR_RETURN(file::File buffered, file::File::Open(PathOf(name), O_RDWR));
  ASSIGN_OR_RETURN(const uint64_t size, buffered.Size());
  RETURN_IF_ERROR(buffered.Sync());
  // After a failed sync, the page cache can hold what the disk does not. Direct writes would have
  // to remove the pages of a previous turn one by one.
  ::posix_fadvise(buffered.fd(), 0, 0, POSIX_FADV_DONTNEED);
  ASSIGN_OR_RETURN(UncachedFile uncached, UncachedFile::Open(buffered.path(), O_RDWR | O_DSYNC));
  if (!uncached.is_direct() && !std::exchange(has_logged_buffering_, true)) {
    spdlog::info("store: {} has no direct I/O, so the journal writes through the page cache",
                 path_);
  }
  return std::shared_ptr<JournalFile>(
      std::make_shared<DiskFile>(std::move(buffered), std::move(uncached), size));
}

absl::StatusOr<std::shared_ptr<JournalFile>> JournalDirectory::Create(
    const JournalFileName& name, uint64_t bytes, const std::function<bool()>& has_time) {
  RETURN_IF_ERROR(file::MakePrivateDirectory(path_));
  const std::string draft = path_ + kDraft;
  absl::Status status = FillWithZeros(draft, bytes, has_time);
  if (status.ok()) status = RenameTo(draft, name);
  if (status.ok()) return OpenIntact(name);
  ::unlink(draft.c_str());
  return status;
}

absl::Status JournalDirectory::RenameTo(const std::string& from, const JournalFileName& to) const {
  if (std::rename(from.c_str(), PathOf(to).c_str()) != 0) return file::Error("rename", from, errno);
  return file::SyncDirectory(path_);
}

absl::StatusOr<std::shared_ptr<JournalFile>> JournalDirectory::Rename(const JournalFileName& from,
                                                                      const JournalFileName& to) {
  RETURN_IF_ERROR(RenameTo(PathOf(from), to));
  return OpenIntact(to);
}

absl::Status JournalDirectory::Remove(const JournalFileName& name) {
  const std::string path = PathOf(name);
  if (::unlink(path.c_str()) == 0) return file::SyncDirectory(path_);
  return errno == ENOENT ? absl::OkStatus() : file::Error("remove", path, errno);
}

absl::Status JournalDirectory::SetAside(const JournalFileName& name) {
  return aside_.Move(PathOf(name));
}

absl::Status JournalDirectory::RemoveAll() { return file::RemoveDirectory(path_); }

}  // namespace sextant::storage

// See uncached_file.h.
#include "storage-node/store/uncached_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "common/base/status.h"
#include "storage-node/store/journal/journal_frame.h"

namespace sextant::storage {

bool IsUnreadable(int error) { return std::ranges::count(kUnreadableErrors, error) > 0; }

// Some file systems refuse direct I/O when a file is opened, and others at the first transfer. A
// transfer of less than a sector is refused in the same way.
absl::StatusOr<UncachedFile> UncachedFile::Open(const std::string& path, int flags) {
  absl::StatusOr<file::File> direct = file::File::Open(path, flags | O_DIRECT);
  AlignedBuffer buffer;
  for (uint32_t bytes = kJournalBlockBytes; direct.ok() && bytes <= kMaxSectorBytes; bytes *= 2) {
    if (::pread(direct->fd(), buffer.Get(bytes), bytes, 0) >= 0 || IsUnreadable(errno)) {
      return UncachedFile(*std::move(direct), /*is_direct=*/true, bytes);
    }
  }
  ASSIGN_OR_RETURN(file::File buffered, file::File::Open(path, flags));
  return UncachedFile(std::move(buffered), /*is_direct=*/false, kJournalBlockBytes);
}

absl::StatusOr<std::string> UncachedFile::Read(uint64_t offset, size_t bytes) const {
  const size_t skipped = offset % sector_bytes_;
  const auto first = static_cast<off_t>(offset - skipped);
  const size_t wanted = WholeSectors(skipped + bytes, sector_bytes_);
  if (!is_direct_) {
    ::posix_fadvise(file_.fd(), first, static_cast<off_t>(wanted), POSIX_FADV_DONTNEED);
  }
  AlignedBuffer buffer;
  char* const sectors = buffer.Get(wanted);
  size_t done = 0;
  // A read can also stop short before a bad sector. Only the file ends within a sector.
  while (done < wanted && done % sector_bytes_ == 0) {
    const ssize_t count =
        ::pread(file_.fd(), sectors + done, wanted - done, first + static_cast<off_t>(done));
    if (count == 0) break;
    if (count > 0) {
      done += static_cast<size_t>(count);
    } else if (const int error = errno; error != EINTR) {
      const absl::Status status = file::Error("read", file_.path(), error);
      return IsUnreadable(error) ? absl::DataLossError(status.message()) : status;
    }
  }
  return done <= skipped ? std::string()
                         : std::string(sectors + skipped, std::min(bytes, done - skipped));
}

absl::StatusOr<ReadableBytes> ReadAroundDamage(
    const std::function<absl::StatusOr<std::string>(uint64_t, size_t)>& read, uint64_t bytes,
    uint32_t sector_bytes) {
  // A commit that finds the disk busy with this read waits for at most so much.
  constexpr uint64_t kBytesAtOnce = 256 << 10;
  ReadableBytes found;
  found.bytes.reserve(bytes);
  uint64_t suspect_end = 0;  // up to here a read has failed, so each sector is read alone
  for (uint64_t at = 0; at < bytes; at = found.bytes.size()) {
    const uint64_t size = std::min(at < suspect_end ? sector_bytes : kBytesAtOnce, bytes - at);
    const absl::StatusOr<std::string> part = read(at, size);
    if (part.ok()) {
      found.bytes.append(*part);
      if (part->size() < size) break;
    } else if (!absl::IsDataLoss(part.status())) {
      return part.status();
    } else if (size > sector_bytes) {
      suspect_end = at + size;
    } else {
      found.bytes.append(size, '\0');
      found.unreadable.push_back(static_cast<uint32_t>(at));
    }
  }
  return found;
}

absl::StatusOr<ReadableBytes> ReadAroundDamage(const std::string& path) {
  ASSIGN_OR_RETURN(const UncachedFile file, UncachedFile::Open(path, O_RDONLY));
  ASSIGN_OR_RETURN(const uint64_t bytes, file.file().Size());
  return ReadAroundDamage(std::bind_front(&UncachedFile::Read, &file), bytes, file.sector_bytes());
}

}  // namespace sextant::storage

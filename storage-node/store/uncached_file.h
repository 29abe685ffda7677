// Reading a file as it is on the disk: past the page cache, and around unreadable sectors.
#pragma once

#include <array>
#include <cerrno>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/file/file.h"

namespace sextant::storage {

// The errors of a read that mean damage. File systems report their own checksums with the last two.
inline constexpr std::array kUnreadableErrors = {EIO, EBADMSG, EUCLEAN};
bool IsUnreadable(int error);

// Memory as direct I/O needs it.
class AlignedBuffer {
 public:
  static constexpr size_t kBlockBytes = 4096;

  // `bytes`: a multiple of the block size. Zeros, unless an earlier caller has written there.
  char* Get(size_t bytes) {
    if (blocks_.size() * sizeof(Block) < bytes) blocks_.resize(bytes / sizeof(Block));
    return reinterpret_cast<char*>(blocks_.data());
  }

 private:
  struct alignas(kBlockBytes) Block {
    std::array<char, kBlockBytes> bytes;
  };
  std::vector<Block> blocks_;
};

// A file with direct I/O. Where there is none, each read first drops its bytes from the page cache.
class UncachedFile {
 public:
  static absl::StatusOr<UncachedFile> Open(const std::string& path, int flags);

  const file::File& file() const { return file_; }
  bool is_direct() const { return is_direct_; }
  // The unit of a transfer, from 4 to 64 KiB.
  uint32_t sector_bytes() const { return sector_bytes_; }
  // Fewer than `bytes` only where the file ends. DATA_LOSS: the disk cannot read them.
  absl::StatusOr<std::string> Read(uint64_t offset, size_t bytes) const;

 private:
  UncachedFile(file::File file, bool is_direct, uint32_t sector_bytes)
      : file_(std::move(file)), is_direct_(is_direct), sector_bytes_(sector_bytes) {}

  file::File file_;
  bool is_direct_;
  uint32_t sector_bytes_;
};

struct ReadableBytes {
  std::string bytes;                 // with zeros for the unreadable sectors
  std::vector<uint32_t> unreadable;  // their offsets
};
// Reads the first `bytes` of a file with `read(offset, bytes)`, which fails as UncachedFile::Read.
absl::StatusOr<ReadableBytes> ReadAroundDamage(
    const std::function<absl::StatusOr<std::string>(uint64_t, size_t)>& read, uint64_t bytes,
    uint32_t sector_bytes);
absl::StatusOr<ReadableBytes> ReadAroundDamage(const std::string& path);

}  // namespace sextant::storage

// See wal_tail.h. The file's format: https://www.sqlite.org/fileformat2.html, "The Write-Ahead
// Log".
#include "binlog-mode/engine/wal_tail.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <string_view>
#include <vector>

#include "common/base/big_endian.h"
#include "common/base/status.h"
#include "common/file/file.h"

namespace sextant::binlog {
namespace {

constexpr size_t kHeaderBytes = 32, kFrameHeaderBytes = 24;
constexpr size_t kPageBytesAt = 8, kSaltAt = 16;   // in the file's header
constexpr size_t kCommitAt = 4, kFrameSaltAt = 8;  // in a frame's
constexpr size_t kSaltBytes = 8;

// Where each commit ends.
std::vector<size_t> FindCommits(std::string_view wal) {
  std::vector<size_t> ends;
  if (wal.size() < kHeaderBytes) return ends;
  const size_t frame_bytes = kFrameHeaderBytes + GetBigEndian(wal, kPageBytesAt, 4);
  const std::string_view salt = wal.substr(kSaltAt, kSaltBytes);
  for (size_t at = kHeaderBytes; at + frame_bytes <= wal.size(); at += frame_bytes) {
    if (wal.substr(at + kFrameSaltAt, kSaltBytes) != salt) break;  // left over from an earlier use
    if (GetBigEndian(wal, at + kCommitAt, 4) != 0) ends.push_back(at + frame_bytes);
  }
  return ends;
}

}  // namespace

absl::StatusOr<uint64_t> DropLastCommits(const std::string& wal_path, uint64_t count) {
  if (!std::filesystem::exists(wal_path)) return 0;
  ASSIGN_OR_RETURN(const std::string wal, file::Read(wal_path));
  const std::vector<size_t> ends = FindCommits(wal);
  const size_t dropped = std::min<size_t>(count, ends.size());
  if (dropped == 0) return 0;
  const size_t keep = dropped == ends.size() ? 0 : ends[ends.size() - dropped - 1];
  ASSIGN_OR_RETURN(const file::File file, file::File::Open(wal_path, O_RDWR));
  RETURN_IF_ERROR(file.Truncate(keep));
  RETURN_IF_ERROR(file.Sync());
  return dropped;
}

}  // namespace sextant::binlog

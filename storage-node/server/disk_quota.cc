// See disk_quota.h.
#include "storage-node/server/disk_quota.h"

#include <fcntl.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "common/base/prng.h"
#include "common/file/file.h"
#include "common/file/scratch.h"
#include "common/rpc/logging.h"
#include "storage-node/store/data_directory.h"

namespace sextant::storage {
namespace {

constexpr char kQuotaVariable[] = "_SEXTANT_QUOTA_EXCEEDED";
// A quota that leaves this much is no concern.
constexpr uint64_t kAmpleQuotaBytes = 1ull << 30;
// With less free space, the disk itself is the nearer limit, and holding more would only hasten it.
constexpr uint64_t kLargeDiskBytes = 4ull << 30;
// A measurement uses the quota up for a moment, which may restart the nodes that share it.
constexpr absl::Duration kQuotaInterval = absl::Minutes(5);

}  // namespace

void DiskQuota::NoteError(const absl::Status& error) {
  if (absl::StrContains(error.message(), std::strerror(EDQUOT))) setenv(kQuotaVariable, "1", 0);
}

bool DiskQuota::WasExceeded() { return std::getenv(kQuotaVariable) != nullptr; }

void DiskQuota::HoldReserve(const std::string& directory, uint64_t bytes) {
  if (FreeDiskBytes(directory).value_or(0) < kLargeDiskBytes + bytes) return;
  absl::StatusOr<file::File> reserve = file::OpenScratch(directory);
  if (!reserve.ok() || fallocate(reserve->fd(), 0, 0, static_cast<off_t>(bytes)) != 0) return;
  static const file::File kHeld = *std::move(reserve);
}

DiskQuota::DiskQuota(std::string directory, uint64_t reserve_bytes)
    : directory_(std::move(directory)), reserve_bytes_(reserve_bytes) {
  task_.Start(
      "disk-quota", [this] { return Measure(); }, Measure());
}

uint64_t DiskQuota::FreeBytes() const {
  const uint64_t reported = FreeDiskBytes(directory_).value_or(0);
  return reported - std::min<uint64_t>(reported, out_of_reach_);
}

absl::Duration DiskQuota::Measure() {
  const absl::StatusOr<file::File> scratch = file::OpenScratch(directory_);
  absl::Status status = scratch.status();
  Prng prng(1);
  std::vector<uint64_t> noise(128 << 10);  // Zeros would take no space where files are compressed.
  const std::string_view portion(reinterpret_cast<const char*>(noise.data()),
                                 noise.size() * sizeof(uint64_t));
  // Another node may free space just after the refusal, so the lowest reading counts.
  uint64_t lowest = FreeDiskBytes(directory_).value_or(0);
  for (uint64_t done = 0; status.ok() && done < kAmpleQuotaBytes; done += portion.size()) {
    std::ranges::generate(noise, [&prng] { return prng.Next(); });
    status = scratch->Write(portion);
    lowest = std::min(lowest, FreeDiskBytes(directory_).value_or(0));
  }
  if (status.ok()) status = scratch->Sync();
  out_of_reach_ = absl::IsResourceExhausted(status) ? lowest : 0;
  if (out_of_reach_ == 0) {
    HoldReserve(directory_, reserve_bytes_);
    return absl::InfiniteDuration();
  }
  spdlog::warn("a disk quota limits the free space{}", rpc::Fields("data_dir", directory_));
  return kQuotaInterval;
}

}  // namespace sextant::storage

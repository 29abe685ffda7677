// See disk_quota.h.
#include "storage-node/server/disk_quota.h"

#include <fcntl.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "common/base/prng.h"
#include "common/file/file.h"
#include "common/rpc/logging.h"
#include "storage-node/store/data_directory.h"

namespace sextant::storage {
namespace {

constexpr char kQuotaVariable[] = "_SEXTANT_QUOTA_EXCEEDED";
// A quota that leaves this much is no concern.
constexpr uint64_t kAmpleQuotaBytes = 1ull << 30;
// A measurement uses the quota up for a moment, which may restart the nodes that share it.
constexpr absl::Duration kQuotaInterval = absl::Minutes(5);

}  // namespace

void DiskQuota::NoteError(const absl::Status& error) {
  if (absl::StrContains(error.message(), std::strerror(EDQUOT))) setenv(kQuotaVariable, "1", 0);
}

bool DiskQuota::WasExceeded() { return std::getenv(kQuotaVariable) != nullptr; }

DiskQuota::DiskQuota(std::string directory) : directory_(std::move(directory)) {
  task_.Start(
      "disk-quota", [this] { return Measure(); }, Measure());
}

uint64_t DiskQuota::FreeBytes() const {
  const uint64_t reported = FreeDiskBytes(directory_).value_or(0);
  return reported - std::min<uint64_t>(reported, out_of_reach_);
}

absl::Duration DiskQuota::Measure() {
  const std::string path = directory_ + "/QUOTA-PROBE";
  const absl::StatusOr<file::File> scratch = file::File::Open(path, O_WRONLY | O_CREAT);
  unlink(path.c_str());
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
  if (out_of_reach_ == 0) return absl::InfiniteDuration();
  spdlog::warn("a disk quota limits the free space{}", rpc::Fields("data_dir", directory_));
  return kQuotaInterval;
}

}  // namespace sextant::storage

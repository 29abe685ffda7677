// See free_space.h.
#include "storage-node/store/free_space.h"

#include <fcntl.h>
#include <spdlog/spdlog.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "common/base/prng.h"
#include "common/file/scratch.h"
#include "common/run/clock.h"
#include "rocksdb/env.h"
#include "storage-node/store/data_directory.h"

namespace sextant::storage {
namespace {

constexpr char kBallastFile[] = "/BALLAST";
// With less free space, the disk itself is the nearer limit, and holding more would only hasten it.
constexpr uint64_t kLargeDiskBytes = 4ull << 30;
// A quota that leaves the first amount is forgotten. Below the second, holds of reads may soon end.
constexpr uint64_t kAmpleQuotaBytes = 1ull << 30, kNearQuotaBytes = 384ull << 20;
constexpr uint64_t kProbeStepBytes = 4ull << 20;
constexpr absl::Duration kCountInterval = absl::Milliseconds(200);
constexpr absl::Duration kNearInterval = absl::Seconds(2), kFarInterval = absl::Seconds(30);
// Another program, or a node that hangs, can keep the turn to measure only for this long.
constexpr absl::Duration kLongestTurn = absl::Seconds(30);
// A write counts as refused after one second, and fails after two.
constexpr absl::Duration kRetryDelay = absl::Milliseconds(20);
constexpr int kRefusalsToBelieve = 50, kRefusalsToFail = 100;

uint64_t Remainder(uint64_t from, uint64_t taken) { return from - std::min(from, taken); }

// In portions, because fresh memory for all of it costs more than writing it. A file system that
// compresses would give zeros no space.
bool WriteNoise(uint64_t seed, uint64_t bytes, const std::function<bool(std::string_view)>& write) {
  Prng prng(seed);
  std::vector<uint64_t> words(8 << 10);
  const std::string_view portion(reinterpret_cast<const char*>(words.data()),
                                 words.size() * sizeof(uint64_t));
  for (uint64_t done = 0; done < bytes; done += portion.size()) {
    for (uint64_t& word : words) word = prng.Next();
    if (!write(portion)) return false;
  }
  return true;
}

// ZFS accepts fallocate(2) and allocates nothing. It bypasses File, whose writes would wait.
bool Occupy(int fd, off_t at, off_t bytes) {
  struct stat info = {};
  if (fallocate(fd, 0, at, bytes) != 0 && errno != EOPNOTSUPP) return false;
  if (fstat(fd, &info) == 0 && info.st_blocks * S_BLKSIZE >= at + bytes) return true;
  return WriteNoise(at + 1, bytes, [&](std::string_view noise) {
    return pwrite(fd, noise.data(), noise.size(), std::exchange(at, at + std::ssize(noise))) ==
           std::ssize(noise);
  });
}

uint64_t OccupiedBytes(const std::string& directory) {
  uint64_t bytes = 0;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator entry(directory, error), end;
       !error && entry != end; entry.increment(error)) {
    if (struct stat info = {}; lstat(entry->path().c_str(), &info) == 0)
      bytes += info.st_blocks * S_BLKSIZE;
  }
  return bytes;
}

}  // namespace

FreeSpace::FreeSpace(RocksDbStoreOptions options)
    : options_(std::move(options)),
      env_(options_.env != nullptr ? options_.env : rocksdb::Env::Default()) {}

FreeSpace::~FreeSpace() {
  if (file::quota_handler == this) file::quota_handler = nullptr;
}

uint64_t FreeSpace::DiskBytes() const {
  return options_.free_bytes ? options_.free_bytes()
                             : FreeDiskBytes(options_.directory).value_or(0) + probed_;
}

// The sharers mostly store copies of the same data, so each is assumed to have grown as this node
// has. Otherwise each would spend all that it last found, including the space for deleting rows.
uint64_t FreeSpace::QuotaBytes() const {
  const uint64_t used = used_;
  return Remainder(quota_, used + other_sharers_ * Remainder(used, used_when_measured_));
}

uint64_t FreeSpace::Bytes() const { return std::min(DiskBytes(), QuotaBytes()); }

void FreeSpace::HoldBallast() {
  const std::lock_guard lock(ballast_mutex_);
  if (has_ballast_) return;
  const std::string path = options_.directory + kBallastFile;
  uint64_t bytes = 0;
  has_ballast_ = env_->GetFileSize(path, &bytes).ok() && bytes == kBallastBytes;
  if (has_ballast_) return;
  std::unique_ptr<rocksdb::WritableFile> file;
  const auto append = [&file](std::string_view noise) { return file->Append(noise).ok(); };
  has_ballast_ = env_->NewWritableFile(path, &file, rocksdb::EnvOptions()).ok() &&
                 WriteNoise(std::hash<std::string>()(path), kBallastBytes, append) &&
                 file->Close().ok();
  if (!has_ballast_) env_->DeleteFile(path);
}

bool FreeSpace::GiveAway() {
  const std::scoped_lock lock(ballast_mutex_, reserve_mutex_);
  reserve_ = {};
  env_->DeleteFile(options_.directory + kBallastFile);  // or there is none
  return has_ballast_.exchange(false);
}

// A file system that cannot allocate without writing gets none, because that would slow each start.
void FreeSpace::HoldReserve() {
  const uint64_t bytes = options_.disk_reserve_bytes;
  if (quota_ != kNoQuota || DiskBytes() < kLargeDiskBytes + bytes) return;
  absl::StatusOr<file::File> reserve = file::OpenScratch(options_.directory);
  if (!reserve.ok()) return;
  if (fallocate(reserve->fd(), 0, 0, static_cast<off_t>(bytes)) == 0) {
    const std::lock_guard lock(reserve_mutex_);
    reserve_ = *std::move(reserve);
  } else if (errno == EDQUOT || errno == ENOSPC) {
    *reserve = {};
    NoteQuota(0);  // The disk has the space, so the node has started close to a quota.
  }
}

void FreeSpace::WatchQuota() {
  file::quota_handler = this;
  task_.Start("disk-quota", [this] { return Step(); });
}

// A single refusal may come from another node's scratch file, so it says nothing about the free
// space. But it shows that there is a quota, which a node must not go on spending blindly.
bool FreeSpace::AwaitSpace(int* refusals) {
  if (quota_ == kNoQuota && !was_refused_.exchange(true)) task_.WakeNow();
  if (probed_ == 0 && ++*refusals == kRefusalsToBelieve) NoteQuota(0);
  run::Pause(kRetryDelay);
  return *refusals < kRefusalsToFail;
}

void FreeSpace::NoteQuota(uint64_t free) {
  used_when_measured_ = used_ = OccupiedBytes(options_.directory);
  const std::lock_guard lock(reserve_mutex_);
  const uint64_t freed = reserve_.is_open() ? std::exchange(reserve_, {}).Size().value_or(0) : 0;
  if (quota_.exchange(used_ + free + freed) == kNoQuota)
    spdlog::warn("store: a disk quota limits the free space of {}", options_.directory);
  task_.WakeNow();
}

// What others write on the disk may or may not count against the quota, and only a measurement
// tells. A measurement may be too low, because a node in another container shares no turns and is
// measuring too. So the quota falls only as far as both agree: by what others still occupy when the
// scratch files have gone.
absl::Duration FreeSpace::Step() {
  if (quota_ == kNoQuota && !was_refused_) return absl::InfiniteDuration();
  sharers_.Join(options_.directory);
  // The disk is read within the turn, so that another node's scratch file causes no measurement.
  const bool has_turn = sharers_.TryTakeTurn();
  absl::Cleanup end_turn = [this] { sharers_.EndTurn(); };
  other_sharers_ = sharers_.CountOthers();
  const auto count = [this] { return DiskBytes() + (used_ = OccupiedBytes(options_.directory)); };
  const uint64_t left_before = count(), used_before = used_, free = QuotaBytes();
  const Instant began = run::Now();
  turn_missed_at_ = has_turn ? std::nullopt : std::optional(turn_missed_at_.value_or(began));
  if (turn_missed_at_ && began < *turn_missed_at_ + kLongestTurn) return kCountInterval;
  left_by_others_ = std::max(left_by_others_, left_before);
  const bool have_others_written = left_by_others_ - left_before > free / 8 + kProbeStepBytes;
  const absl::Duration interval = free < kNearQuotaBytes ? kNearInterval : kFarInterval;
  const bool is_due = was_refused_ || have_others_written || began >= rested_at_ + interval;
  if (!is_due) return kCountInterval;

  const uint64_t measured = Probe();
  if (quota_ == kNoQuota && measured < kAmpleQuotaBytes) NoteQuota(measured);
  was_refused_ = false;
  std::move(end_turn).Invoke();
  // Where the file has to be written, measuring takes only a small share of the time.
  rested_at_ = began + 20 * (run::Now() - began);
  if (measured >= kAmpleQuotaBytes) {
    sharers_.Leave();
    quota_ = kNoQuota;
    left_by_others_ = 0;
    HoldReserve();
  } else if (task_.Sleep(kCountInterval)) {
    const uint64_t left = std::max(left_before, count());
    const uint64_t taken = Remainder(std::exchange(left_by_others_, left), left);
    const uint64_t used = std::min<uint64_t>(used_before, used_);
    quota_ = std::max(used + measured, Remainder(quota_, taken));
    used_when_measured_ = used;
  }
  return kCountInterval;
}

// Returns how much a scratch file can take at least. It leaves half of the disk to others.
uint64_t FreeSpace::Probe() {
  const uint64_t enough = std::min(kAmpleQuotaBytes, DiskBytes() / 2);
  absl::StatusOr<file::File> scratch = file::OpenScratch(options_.directory);
  if (!scratch.ok()) return 0;
  uint64_t bytes = 0;
  for (; bytes < enough; bytes += kProbeStepBytes) {
    probed_ = bytes + kProbeStepBytes;
    if (!Occupy(scratch->fd(), static_cast<off_t>(bytes), kProbeStepBytes)) break;
  }
  // Some file systems would free the space of a closed file only later.
  scratch->Truncate(0).IgnoreError();
  probed_ = 0;
  return bytes;
}

}  // namespace sextant::storage

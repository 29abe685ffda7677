// See disk_floor.h.
#include "bench/generators/disk_floor.h"

#include <mntent.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <mutex>

#include "common/base/status.h"
#include "common/file/file.h"
#include "common/file/scratch.h"
#include "common/quorum/quorum.h"
#include "common/run/clock.h"
#include "common/run/thread.h"

namespace sextant::cli {
namespace {

constexpr size_t kFloorFileBytes = 4 << 20;

class DiskQuorum {
 public:
  DiskQuorum(const std::string& folder, size_t record_bytes) {
    for (size_t member = 0; member < threads_.size(); ++member) {
      threads_[member] = run::Thread("disk-floor", [=, this] {
        const absl::Status status = Serve(member, folder, std::string(record_bytes, 'x'));
        const std::lock_guard lock(mutex_);
        error_.Update(status);
        answered_.notify_one();
      });
    }
  }
  ~DiskQuorum() {
    {
      const std::lock_guard lock(mutex_);
      is_over_ = true;
    }
    requested_.notify_all();
    for (run::Thread& thread : threads_) thread.join();
  }

  // Returns when so many members have synced the next record.
  absl::Status Write(int members) {
    std::unique_lock lock(mutex_);
    ++wanted_;
    requested_.notify_all();
    answered_.wait(lock,
                   [&] { return std::ranges::count(synced_, wanted_) >= members || !error_.ok(); });
    return error_;
  }

 private:
  // The file is filled first, as a storage node's journal is, so that a sync changes no metadata.
  absl::Status Serve(size_t member, const std::string& folder, const std::string& record) {
    ASSIGN_OR_RETURN(const file::File file, file::OpenScratch(folder));
    const auto write = [&](const std::string& bytes, size_t at) {
      RETURN_IF_ERROR(file.WriteAt(at, bytes));
      return file.Sync();
    };
    RETURN_IF_ERROR(write(std::string(kFloorFileBytes, '\0'), 0));
    std::unique_lock lock(mutex_);
    while (true) {
      requested_.wait(lock, [&] { return synced_[member] < wanted_ || is_over_; });
      if (is_over_) return absl::OkStatus();
      const uint64_t number = wanted_;
      lock.unlock();
      RETURN_IF_ERROR(write(record, number % (kFloorFileBytes / record.size()) * record.size()));
      lock.lock();
      synced_[member] = number;
      answered_.notify_one();
    }
  }

  std::mutex mutex_;  // guards all but the threads
  run::Condition requested_, answered_;
  uint64_t wanted_ = 0;
  std::array<uint64_t, quorum::kMembers> synced_{};
  bool is_over_ = false;
  absl::Status error_;
  std::array<run::Thread, quorum::kMembers> threads_;
};

}  // namespace

absl::StatusOr<Histogram> MeasureDiskFloor(const std::string& folder, size_t record_bytes,
                                           absl::Duration time) {
  DiskQuorum disks(folder, record_bytes);
  RETURN_IF_ERROR(disks.Write(quorum::kMembers));  // all files are ready afterwards
  Histogram latency_ns;
  for (const Instant end = run::Now() + time; latency_ns.count() == 0 || run::Now() < end;) {
    const Instant began = run::Now();
    RETURN_IF_ERROR(disks.Write(quorum::kWriteQuorum));
    latency_ns.Record(static_cast<uint64_t>(absl::ToInt64Nanoseconds(run::Now() - began)));
  }
  return latency_ns;
}

std::string FileSystemOf(const std::string& folder) {
  std::error_code error;
  const std::string path = std::filesystem::canonical(folder, error) / "";
  FILE* const mounts = setmntent("/proc/self/mounts", "re");
  if (mounts == nullptr) return "";
  std::string nearest, type;
  while (const mntent* const mount = getmntent(mounts)) {
    const std::string at = std::filesystem::path(mount->mnt_dir) / "";
    if (!path.starts_with(at) || at.size() < nearest.size()) continue;
    nearest = at;
    type = mount->mnt_type;
  }
  endmntent(mounts);
  return type;
}

}  // namespace sextant::cli

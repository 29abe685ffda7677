// VolumeCopy copies the database of a volume that is being written into an empty volume.
//
// It follows the source's log only to learn which pages have changed, and copies those whole. Page
// one comes last, so the target holds no database until the copy is complete.
//
// Thread-safety: one thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/files/database_scan.h"
#include "backup/shards/volume_access.h"
#include "common/run/thread.h"

namespace sextant::backup {

class VolumeCopy {
 public:
  // The compute nodes of the two volumes, which have the same page size.
  VolumeCopy(std::vector<std::string> source, std::vector<std::string> target,
             const OpenVolume& open);
  ~VolumeCopy();
  VolumeCopy(const VolumeCopy&) = delete;
  VolumeCopy& operator=(const VolumeCopy&) = delete;

  // Copies all pages as of now.
  absl::Status Begin(const Progress& progress);
  // Copies and compares the pages that have changed since, and returns their number.
  absl::StatusOr<size_t> CatchUp();
  // Compares the checksums of all pages, as of the last of those calls. DATA_LOSS: they differ.
  absl::Status Verify(const Progress& progress);
  // Completes the copy. The caller keeps the source from changing. `is_database` is called when
  // the copy has become one, and before it is read again.
  absl::Status Finish(const std::function<void()>& is_database);

 private:
  struct Run {
    uint64_t first = 0, count = 0;
  };

  absl::Status HoldNewest();
  void Follow();
  absl::StatusOr<std::set<uint64_t>> TakeChanged();
  // Consecutive pages, without page one and the archive's page.
  std::vector<Run> RunsOf(const std::set<uint64_t>& pages) const;
  std::set<uint64_t> Stride(uint64_t first) const;
  absl::Status Copy(const std::vector<Run>& runs);
  absl::Status Compare(const std::vector<Run>& runs);
  using Work = absl::Status (VolumeCopy::*)(const std::vector<Run>&);
  absl::Status ForAllPages(Work work, const Progress& progress);

  const std::unique_ptr<VolumeAccess> source_, target_;
  std::unique_ptr<client::ReadPoint> point_;  // of the source, that the target has reached
  std::string page_one_;                      // as of then
  std::unique_ptr<client::LogTail> tail_;

  std::mutex mutex_;  // of what follows
  run::Condition followed_;
  std::map<uint64_t, uint64_t> changed_;  // by page, the last commit that changed it
  uint64_t followed_lsn_ = 0;
  absl::Status tail_status_;
  run::Thread follower_;
};

}  // namespace sextant::backup

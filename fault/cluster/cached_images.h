// CachedImages: disk images with a volatile write cache, served by FUSE to loop devices.
//
// A loop device turns a flush into an fsync of its file, so the file system on it cannot tell such
// an image from a disk. Takes root. Methods of one thread at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/run/thread.h"
#include "fault/cluster/write_cache.h"

namespace sextant::fault {

class CachedImages {
 public:
  // Mounts them at `folder`, which exists. Call it before any file system of theirs is mounted.
  static absl::StatusOr<std::unique_ptr<CachedImages>> Start(const std::string& folder);
  ~CachedImages();

  // Serves the file `image` at PathOf(name).
  absl::Status Add(const std::string& name, const std::string& image);
  std::string PathOf(const std::string& name) const { return folder_ + "/" + name; }

  // No further flush of these succeeds. Each loses its power in its next one, so that a write is
  // under way, or else after a short wait. From then on its writes fail too.
  void CutPower(const std::vector<std::string>& names);
  // Call it when the image is no longer mounted. It has then lost part of what was not flushed.
  void RestorePower(const std::string& name, uint64_t seed);

 private:
  enum class Power { kOn, kFailing, kOff };
  struct Image {
    std::string name;
    std::span<char> bytes;  // mapped, because the serving thread shares no descriptors
    WriteCache cache;
    Power power = Power::kOn;
  };
  struct Reply {
    int error = 0;
    std::string body;
  };

  explicit CachedImages(std::string folder) : folder_(std::move(folder)) {}
  Image& ImageNamed(const std::string& name);
  absl::StatusOr<int> MountOnThisThread() const;
  void Serve(int fuse);
  Reply Answer(uint32_t operation, uint64_t node, std::string_view body);
  static Reply AnswerFor(Image* image, uint32_t operation, std::string_view body);

  const std::string folder_;
  std::mutex mutex_;
  std::deque<Image> images_;  // guarded by mutex_
  std::atomic<bool> is_stopping_ = false;
  run::Thread thread_;
};

}  // namespace sextant::fault

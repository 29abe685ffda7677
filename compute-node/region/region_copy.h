// RegionCopy: the volume of a region that keeps another one's log, under one claim. Who reads it is
// its heirs' matter.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "common/recovery/adoption.h"
#include "common/run/timer_queue.h"
#include "compute-node/volume/writer_volume.h"
#include "sextant/v1/volume.pb.h"

namespace sextant::server {

class RegionCopy {
 public:
  virtual ~RegionCopy() = default;  // has ended

  // Once the volume is open: serves it as soon as enough storage nodes have what it began with.
  void Serve();
  // Whole mini-transactions of the other region; `log` is used up. Waits while the volume takes no
  // more, for as long as `goes_on` says. INVALID_ARGUMENT: they are no part of this log.
  absl::Status Append(v1::TailResponse* log, const std::function<bool()>& goes_on);
  // Makes the volume as large as the other region's, at least.
  absl::Status GrowTo(const volume::Geometry& geometry, absl::Duration timeout);
  // Nobody reads it any more, and the volume is shut down.
  virtual void End(const absl::Status& why) = 0;

  compute::WriterVolume& volume() const { return *volume_; }
  bool is_serving() const { return is_serving_; }
  // A number that changes while a storage node copies pages or fetches log.
  uint64_t WorkOfMembers() const;
  // Of a commit that arrived lately: from being sent over there to durable here; nullopt: none has.
  std::optional<absl::Duration> lag() const;
  // How long ago the oldest log arrived that is not durable here yet; zero: there is none.
  absl::Duration waited() const;

 protected:
  explicit RegionCopy(compute::Adoption adoption) : adoption_(std::move(adoption)) {}
  // Begins to open the volume; `options` and `peers` as for one that writes.
  absl::Status Open(compute::WriterVolumeOptions options,
                    std::vector<std::unique_ptr<compute::StoragePeer>> peers);
  // There is a database to read.
  virtual void ServeNow() = 0;
  // ServeNow is not called any more.
  void StopLooking() { looks_.Shutdown(); }

  std::unique_ptr<compute::WriterVolume> volume_;

 private:
  bool IsWhole() const;
  bool CanBeRead();
  void ServeOnceWhole();
  void MeasureLag(Lsn commit, int64_t sent_us);
  void NoteArrival(Lsn last);

  const compute::Adoption adoption_;
  run::TimerQueue looks_;
  std::vector<Lsn> began_with_;  // by group: its last LSN when the volume was opened
  bool is_new_ = false, is_told_to_serve_ = false;
  absl::Duration read_timeout_;
  std::atomic<bool> is_serving_{false}, is_measuring_{false};
  std::atomic<int64_t> lag_us_{-1};
  mutable std::mutex arrivals_mutex_;
  std::deque<std::pair<Lsn, Instant>> arrivals_;  // the last LSN of each message, and when it came
};

}  // namespace sextant::server

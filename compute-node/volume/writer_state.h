// WriterState: what the parts of a WriterVolume share. It holds the state machines (Opening until
// the volume is open, then Writer), the volume's phase, and the one mutex of the volume.
//
// A part changes a state machine in a step:
//
//   WriterState::Lock lock = state.lock();
//   if (state.is_shut_down()) return;
//   state.writer().Acked(member, ack);
//   state.FinishStep(std::move(lock));
//
// Nothing that may call back into the volume (transports, callbacks) runs under the mutex.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "common/base/instant.h"
#include "common/recovery/opening.h"
#include "compute-node/volume/writer_volume_options.h"
#include "compute-node/writer/writer.h"

namespace sextant::compute {

enum class VolumePhase { kWaiting, kCreating, kRecovering, kOpen, kFenced, kFailed, kShutDown };
const char* PhaseName(VolumePhase phase);  // "waiting", "creating", "recovering", "open", ...

// UNAVAILABLE: the answer of a volume that was shut down.
absl::Status ShuttingDownError();

class WriterState {
 public:
  using Lock = std::unique_lock<std::mutex>;

  // `options` outlives the state. `membership` is the one to found a volume with.
  WriterState(const WriterVolumeOptions* options, const volume::Membership& membership,
              std::function<void(Lock)> finish_step);

  // --- With or without the mutex.
  const WriterVolumeOptions& options() const { return options_; }
  // Whether the volume keeps another region's log.
  bool is_mirror() const { return options_.recovery.adoption.has_value(); }
  VolumePhase phase() const { return phase_.load(std::memory_order_acquire); }
  Lsn published_head() const { return Lsn(head_.load(std::memory_order_acquire)); }
  Lsn published_vdl() const { return Lsn(vdl_.load(std::memory_order_acquire)); }
  // The volume as recovery left it; constant once it is open. The writer knows later groups and
  // members.
  const RecoveredVolume& recovered() const { return opening_.result(); }
  std::mutex& mutex() const { return mutex_; }

  // --- Without the mutex.
  [[nodiscard]] Lock lock() const { return Lock(mutex_); }
  // See WriterVolume. While the volume is open they take no lock.
  absl::Status CheckOpen() const;
  absl::Status CheckWrites() const;
  // Passes the changes of phase to `on_phase` in order, on one thread at a time.
  void ReportPhases(const std::function<void(VolumePhase)>& on_phase);

  // --- With the mutex.
  // Collects the output of the state machines, releases the mutex, and carries the output out.
  void FinishStep(Lock lock) { finish_step_(std::move(lock)); }
  Opening& opening() { return opening_; }
  const Opening& opening() const { return opening_; }
  bool is_recovered() const { return opening_.phase() == Opening::Phase::kOpen; }
  // True from the moment the volume opens, also after a fence or a shutdown.
  bool has_writer() const { return writer_ != nullptr; }
  Writer& writer() const { return *writer_; }
  Instant opened_at() const { return opened_at_; }
  bool is_shut_down() const { return is_shut_down_; }
  // Not OK in kFenced and kFailed.
  const absl::Status& error() const { return error_; }
  // UNAVAILABLE: the volume is shut down, or what its opening waits for.
  absl::Status NotOpenError() const;

  void MakeWriter(Instant now);
  void PublishHead(Lsn head) { head_.store(head.value(), std::memory_order_release); }
  void PublishVdl() { vdl_.store(writer_->vdl().value(), std::memory_order_release); }
  // True: the phase has changed, and ReportPhases is due.
  bool SetPhase(VolumePhase phase, absl::Status error = absl::OkStatus());
  void MarkShutDown();

 private:
  const WriterVolumeOptions& options_;
  const std::function<void(Lock)> finish_step_;

  // Written with the mutex, read without.
  std::atomic<VolumePhase> phase_{VolumePhase::kWaiting};
  std::atomic<uint64_t> head_{0};
  std::atomic<uint64_t> vdl_{0};

  mutable std::mutex mutex_;  // guards what follows, and the state of the volume's parts
  Opening opening_;
  std::unique_ptr<Writer> writer_;
  Instant opened_at_;
  absl::Status error_;
  bool is_shut_down_ = false;
  std::vector<VolumePhase> unreported_phases_;
  bool is_reporting_ = false;
};

}  // namespace sextant::compute

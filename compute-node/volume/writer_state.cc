// See writer_state.h.
#include "compute-node/volume/writer_state.h"

#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/volume/mirror_claim.h"

namespace sextant::compute {
namespace {

// Never 0, which means "none".
template <typename Id>
Id RandomId() {
  return Id(run::Random64() | 1);
}

OpeningOptions MakeOpeningOptions(const WriterVolumeOptions& options,
                                  const volume::Membership& membership) {
  OpeningOptions opening;
  opening.membership = membership;
  for (size_t i = membership.members.size(); i < options.nodes.size(); ++i) {
    opening.spares.push_back(options.nodes[i].node);
  }
  opening.holders = options.holders;
  if (options.is_pinned) opening.pinned = options.id;
  do {
    opening.writer = RandomId<WriterId>();
  } while (volume::IsMirror(opening.writer) || volume::ReplacementOf(opening.writer));
  opening.retry_interval = options.opening_retry;
  opening.recovery = options.recovery;
  if (options.create) {
    VolumeId id = options.id;
    while (id == VolumeId() || !SelectsVolume(options.id, id)) id = RandomId<VolumeId>();
    opening.fresh = volume::Descriptor{id, *options.create};
  }
  if (const auto& adoption = options.recovery.adoption; adoption && adoption->claim) {
    opening.fresh = adoption->claim->descriptor;
  }
  return opening;
}

}  // namespace

const char* PhaseName(VolumePhase phase) {
  switch (phase) {
    case VolumePhase::kWaiting:
      return "waiting";
    case VolumePhase::kCreating:
      return "creating";
    case VolumePhase::kRecovering:
      return "recovering";
    case VolumePhase::kOpen:
      return "open";
    case VolumePhase::kFenced:
      return "fenced";
    case VolumePhase::kFailed:
      return "failed";
    case VolumePhase::kShutDown:
      return "shut down";
  }
  return "unknown";
}

absl::Status ShuttingDownError() { return absl::UnavailableError("this node is shutting down"); }

WriterState::WriterState(const WriterVolumeOptions* options, const volume::Membership& membership,
                         std::function<void(Lock)> finish_step)
    : options_(*options),
      finish_step_(std::move(finish_step)),
      opening_(MakeOpeningOptions(*options, membership)) {}

absl::Status WriterState::CheckOpen() const {
  if (phase() == VolumePhase::kOpen) return absl::OkStatus();
  std::lock_guard lock(mutex_);
  return error_.ok() ? NotOpenError() : error_;
}

absl::Status WriterState::CheckWrites() const {
  RETURN_IF_ERROR(CheckOpen());
  if (!is_mirror()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this region follows another one: use the primary region's writer");
}

absl::Status WriterState::NotOpenError() const {
  if (is_shut_down_) return ShuttingDownError();
  return absl::UnavailableError(Text("the volume is not open yet: ", opening_.Describe()));
}

void WriterState::MakeWriter(Instant now) {
  opened_at_ = now;
  writer_ = std::make_unique<Writer>(recovered(), options_.writer);
}

bool WriterState::SetPhase(VolumePhase phase, absl::Status error) {
  error_ = std::move(error);
  if (phase_.exchange(phase, std::memory_order_acq_rel) == phase) return false;
  unreported_phases_.push_back(phase);
  return true;
}

// Two threads may have made a step each, and get here in any order.
void WriterState::ReportPhases(const std::function<void(VolumePhase)>& on_phase) {
  Lock lock(mutex_);
  if (std::exchange(is_reporting_, true)) return;
  while (!unreported_phases_.empty()) {
    const std::vector<VolumePhase> phases = std::exchange(unreported_phases_, {});
    lock.unlock();
    for (const VolumePhase phase : phases) {
      if (on_phase) on_phase(phase);
    }
    lock.lock();
  }
  is_reporting_ = false;
}

void WriterState::MarkShutDown() {
  is_shut_down_ = true;
  phase_.store(VolumePhase::kShutDown, std::memory_order_release);
}

}  // namespace sextant::compute

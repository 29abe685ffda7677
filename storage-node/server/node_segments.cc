// See node_segments.h.
#include "storage-node/server/node_segments.h"

#include <spdlog/spdlog.h>

#include <mutex>
#include <optional>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/run/outcome.h"

namespace sextant::storage {

absl::Status NodeSegments::Load() {
  ASSIGN_OR_RETURN(std::vector<SegmentState> states, store_->LoadStates());
  for (SegmentState& state : states) {
    if (state.is_dropped) {
      dropped_.Add(std::move(state));
    } else {
      RETURN_IF_ERROR(LoadSegment(std::move(state)));
    }
  }
  return absl::OkStatus();
}

absl::Status NodeSegments::LoadSegment(SegmentState state) {
  const LogPosition from = state.first_position;
  auto slot = std::make_unique<SegmentSlot>(std::move(state), options_.read_lease);
  uint64_t batches = 0;
  RETURN_IF_ERROR(store_->ScanLog(slot->id, from, [&](LogPosition position, auto bytes) {
    slot->segment.Restore(position, log::DecodeBatch(*bytes));
    ++batches;
  }));
  ASSIGN_OR_RETURN(const std::optional<LogHighWater> mark, store_->LoadHighWater(slot->id));
  slot->segment.FinishRestore(mark);
  const protocol::SegmentStatus status = slot->segment.Status();
  const std::string fields = rpc::Fields(
      "volume", FormatVolumeId(slot->id.volume), "pg", slot->id.pg, "epoch", status.epoch, "scl",
      status.scl, "batches", batches, "log_bytes", status.log_bytes, "ahead", status.records_ahead);
  if (status.is_damaged) {
    spdlog::error("segment loaded, part of its log is damaged or lost{}", fields);
  } else {
    spdlog::info("segment loaded{}", fields);
  }
  slots_.emplace(slot->id, std::move(slot));
  return absl::OkStatus();
}

SegmentSlot* NodeSegments::Find(SegmentId segment) const {
  std::shared_lock<std::shared_mutex> lock(mutex_);
  const auto found = slots_.find(segment);
  const bool is_there = found != slots_.end() && !found->second->is_dropped;
  return is_there ? found->second.get() : nullptr;
}

std::vector<SegmentSlot*> NodeSegments::All() const {
  std::shared_lock<std::shared_mutex> lock(mutex_);
  std::vector<SegmentSlot*> slots;
  for (const auto& [id, slot] : slots_) slots.push_back(slot.get());
  return slots;
}

absl::Status NodeSegments::CheckCreate(const protocol::CreateSegmentRequest& request) const {
  const volume::Geometry& geometry = request.descriptor.geometry;
  RETURN_IF_ERROR(volume::ValidateGeometry(
      geometry.page_bytes, geometry.pages_per_pg * geometry.page_bytes, geometry.pg_count));
  if (request.pg.value() >= geometry.pg_count) {
    return absl::InvalidArgumentError(Text("the volume has ", geometry.pg_count,
                                           " protection groups, so there is no group ",
                                           request.pg));
  }
  RETURN_IF_ERROR(volume::ValidateMembership(request.membership));
  if (!request.membership.IsActive(request.slot)) {
    return absl::InvalidArgumentError(
        Text("slot ", int{request.slot}, " is not assigned to a member"));
  }
  const std::string& member = request.membership.members[request.slot].node;
  if (member == options_.node) {
    if (request.directory == store_->directory()) return absl::OkStatus();
    return absl::FailedPreconditionError(Text(
        "the segment of pg ", request.pg, " was to be created in another data directory of node ",
        options_.node, ", which was lost with its contents: replace the member"));
  }
  return absl::InvalidArgumentError(Text("slot ", int{request.slot}, " belongs to node ", member,
                                         ", but this is node ", options_.node,
                                         ": check the addresses of the storage nodes"));
}

absl::StatusOr<protocol::SegmentStatus> NodeSegments::Create(
    const protocol::CreateSegmentRequest& request) {
  RETURN_IF_ERROR(CheckCreate(request));
  std::lock_guard one_at_a_time(turn_);
  const SegmentId id{request.descriptor.volume, request.pg};
  if (SegmentSlot* slot = Find(id)) {
    std::lock_guard<std::mutex> lock(slot->mutex);
    RETURN_IF_ERROR(slot->segment.CheckCreate(request));
    return slot->segment.Status();
  }
  ASSIGN_OR_RETURN(SegmentState state, dropped_.Make(request, IncarnationId(run::Random64())));
  const run::Outcome<absl::Status> committed;
  committer_->Create(state, [committed](absl::Status status) { committed.Set(std::move(status)); });
  RETURN_IF_ERROR(committed.Take());
  dropped_.MadeAnew(id);
  auto slot = std::make_unique<SegmentSlot>(std::move(state), options_.read_lease);
  slot->segment.FinishRestore(std::nullopt);
  protocol::SegmentStatus status = slot->segment.Status();
  spdlog::info("segment created{}", rpc::Fields("volume", FormatVolumeId(id.volume), "pg", id.pg,
                                                "slot", int{request.slot}));
  std::lock_guard<std::shared_mutex> lock(mutex_);
  slots_.emplace(id, std::move(slot));
  return status;
}

absl::Status NodeSegments::Drop(const protocol::DropSegmentRequest& request) {
  std::lock_guard one_at_a_time(turn_);
  SegmentSlot* slot = Find(request.segment);
  if (slot == nullptr) return absl::OkStatus();
  SegmentState remains;
  {
    std::lock_guard<std::mutex> lock(slot->mutex);
    RETURN_IF_ERROR(slot->segment.CheckDrop(request, options_.node));
    remains = slot->segment.Remains(request);
    slot->is_dropped = true;
  }
  const run::Outcome<absl::Status> committed;
  committer_->Drop(remains, [committed](absl::Status status) { committed.Set(std::move(status)); });
  // Left on the disk, it comes back when the node is started, and is dropped then.
  RETURN_IF_ERROR(committed.Take());
  dropped_.Add(std::move(remains));
  spdlog::info("segment dropped, it was replaced{}",
               rpc::Fields("volume", FormatVolumeId(slot->id.volume), "pg", slot->id.pg));
  std::lock_guard<std::shared_mutex> lock(mutex_);
  const auto found = slots_.find(request.segment);
  dropped_slots_.push_back(std::move(found->second));
  slots_.erase(found);
  return absl::OkStatus();
}

}  // namespace sextant::storage

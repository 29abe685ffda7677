// See node_segments.h.
#include "storage-node/server/node_segments.h"

#include <spdlog/spdlog.h>

#include <mutex>
#include <optional>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/run/await.h"

namespace sextant::storage {

absl::Status NoSuchSegment(SegmentId segment) {
  return absl::NotFoundError(
      Text("this storage node has no segment ", FormatVolumeId(segment.volume), "/", segment.pg));
}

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
  RETURN_IF_ERROR(store_->ScanLog(slot->id, from, [&](LogPosition position, const auto& bytes) {
    slot->segment.Restore(position, log::DecodeBatch(*bytes));
    ++batches;
  }));
  ASSIGN_OR_RETURN(const std::optional<LogHighWater> mark, store_->LoadHighWater(slot->id));
  slot->segment.FinishRestore(mark, store_->DoubtedThrough(slot->id));
  const protocol::SegmentStatus status = slot->segment.Status();
  const std::string fields = rpc::Fields(
      "volume", FormatVolumeId(slot->id.volume), "pg", slot->id.pg, "epoch", status.epoch, "scl",
      status.scl, "batches", batches, "log_bytes", status.log_bytes, "ahead", status.records_ahead);
  if (status.is_damaged) {
    spdlog::error("segment loaded, part of its log is damaged or lost{}", fields);
  } else if (status.may_have_had > status.scl && (batches > 0 || slot->id.pg == PgId(0))) {
    spdlog::warn("segment loaded, its tail is in doubt: the last write is torn or damaged{}",
                 fields);
  } else if (batches > 0 || slot->id.pg == PgId(0)) {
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

protocol::SegmentReplies NodeSegments::Create(
    const std::vector<protocol::CreateSegmentRequest>& requests) {
  std::lock_guard one_at_a_time(turn_);
  std::map<SegmentId, SegmentState> states;
  std::vector<absl::Status> checks;
  for (const auto& request : requests) checks.push_back(AddState(request, &states));
  const absl::Status stored = states.empty() ? absl::OkStatus() : Store(std::move(states));
  protocol::SegmentReplies replies;
  for (size_t i = 0; i < requests.size(); ++i) {
    replies.push_back(checks[i].ok() ? Answer(requests[i], stored) : checks[i]);
  }
  return replies;
}

// Adds nothing if the segment exists, or an earlier request of the list creates it.
absl::Status NodeSegments::AddState(const protocol::CreateSegmentRequest& request,
                                    std::map<SegmentId, SegmentState>* states) const {
  RETURN_IF_ERROR(CheckCreate(request));
  const SegmentId id{request.descriptor.volume, request.pg};
  if (Find(id) != nullptr) return absl::OkStatus();
  ASSIGN_OR_RETURN(SegmentState state, dropped_.Make(request, IncarnationId(run::Random64())));
  states->try_emplace(id, std::move(state));
  return absl::OkStatus();
}

absl::Status NodeSegments::Store(std::map<SegmentId, SegmentState> states) {
  std::vector<SegmentState> list;
  for (const auto& [id, state] : states) list.push_back(state);
  RETURN_IF_ERROR(run::Await([&](const auto& done) { committer_->Create(std::move(list), done); }));
  const SegmentState& first = states.begin()->second;
  spdlog::info("segment created{}",
               rpc::Fields("volume", FormatVolumeId(first.segment.volume), "pg", first.segment.pg,
                           "slot", int{first.slot}, "segments", states.size()));
  for (auto& [id, state] : states) {
    dropped_.MadeAnew(id);
    auto slot = std::make_unique<SegmentSlot>(std::move(state), options_.read_lease);
    slot->segment.FinishRestore(std::nullopt);
    std::lock_guard<std::shared_mutex> lock(mutex_);
    slots_.emplace(id, std::move(slot));
  }
  return absl::OkStatus();
}

// The segment is missing only if storing it has failed.
absl::StatusOr<protocol::SegmentStatus> NodeSegments::Answer(
    const protocol::CreateSegmentRequest& request, const absl::Status& stored) const {
  SegmentSlot* slot = Find({request.descriptor.volume, request.pg});
  if (slot == nullptr) return stored;
  std::lock_guard<std::mutex> lock(slot->mutex);
  RETURN_IF_ERROR(slot->segment.CheckCreate(request));
  return slot->segment.Status();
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
  // Left on the disk, it comes back when the node is started, and is dropped then.
  RETURN_IF_ERROR(run::Await([&](const auto& done) { committer_->Drop(remains, done); }));
  dropped_.Add(std::move(remains));
  spdlog::info("segment dropped, it was replaced or its database deleted{}",
               rpc::Fields("volume", FormatVolumeId(slot->id.volume), "pg", slot->id.pg));
  std::lock_guard<std::shared_mutex> lock(mutex_);
  const auto found = slots_.find(request.segment);
  dropped_slots_.push_back(std::move(found->second));
  slots_.erase(found);
  return absl::OkStatus();
}

}  // namespace sextant::storage

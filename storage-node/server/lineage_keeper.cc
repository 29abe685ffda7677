// See lineage_keeper.h.
#include "storage-node/server/lineage_keeper.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/run/clock.h"

namespace sextant::storage {

void LineageKeeper::Load() {
  const LineageFile& file = options_.lineage;
  if (!file.write) return;
  const std::optional<Lineage> stored = Lineage::Decode(file.content.value_or(""));
  lineage_ = stored.value_or(Lineage(run::Random64() | 1));
  // A damaged file may have marked segments.
  if (file.content && (file.is_copy || !stored)) {
    BecomeCopy(&lineage_);
    spdlog::warn(
        "the data directory was copied or restored; its segments count once a writer has "
        "admitted them{}",
        rpc::Fields("segments", lineage_.marked().size()));
  }
  Store(lineage_);  // If this fails, the next start comes to the same conclusion.
}

absl::Status LineageKeeper::Take(std::span<const protocol::RaiseEpochRequest> claims) {
  const auto is_news = [this](const protocol::RaiseEpochRequest& claim) {
    if (claim.copies.empty() && claim.admits == 0) return false;
    const IncarnationId segment = IncarnationOf(claim.segment);
    const std::lock_guard lock(mutex_);
    return lineage_.IsNews(claim, segment);
  };
  if (!options_.lineage.write || std::ranges::none_of(claims, is_news)) return absl::OkStatus();
  const std::lock_guard one_at_a_time(turn_);
  if (std::ranges::none_of(claims, is_news)) return absl::OkStatus();
  Lineage next = lineage_;  // Only the holder of the turn changes it.
  std::optional<protocol::DirectoryCopy> successor;
  for (const protocol::RaiseEpochRequest& claim : claims) {
    if (!successor) successor = next.Take(claim, IncarnationOf(claim.segment));
  }
  // A copy that has never counted merely competes with its successor.
  const bool must_end = successor && !std::ranges::includes(next.marked(), AllIncarnations());
  if (successor) BecomeCopy(&next);
  if (Store(next) || successor) {
    const std::lock_guard lock(mutex_);
    lineage_ = std::move(next);
  }
  if (!successor || !must_end) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Text("a copy of this data directory has taken over as node ", options_.node, " at ",
           successor->address, ", so the one at ", options_.lineage.address,
           " counts no longer: run only one of them; if it is this one, start it again"));
}

void LineageKeeper::Created(const protocol::SegmentReplies& replies) {
  const std::lock_guard one_at_a_time(turn_);
  std::set<IncarnationId> marked;  // Marks of dropped segments are left out.
  if (!lineage_.marked().empty()) {
    std::ranges::set_intersection(lineage_.marked(), AllIncarnations(),
                                  std::inserter(marked, marked.end()));
  }
  for (const auto& reply : replies) {
    if (marked.empty() || !reply.ok() || reply->epoch != VolumeEpoch()) continue;
    marked.insert(reply->incarnation);
  }
  if (marked != lineage_.marked()) {
    Lineage next = lineage_;
    next.Mark(std::move(marked));
    Store(next);
    const std::lock_guard lock(mutex_);
    lineage_ = std::move(next);
  }
}

void LineageKeeper::Describe(protocol::SegmentStatus* status) const {
  const std::lock_guard lock(mutex_);
  lineage_.Describe(status);
}

IncarnationId LineageKeeper::IncarnationOf(SegmentId segment) const {
  SegmentSlot* const slot = segments_.Find(segment);
  if (slot == nullptr) return {};
  const std::lock_guard lock(slot->mutex);
  return slot->segment.state().incarnation;
}

std::set<IncarnationId> LineageKeeper::AllIncarnations() const {
  std::set<IncarnationId> all;
  for (SegmentSlot* const slot : segments_.All()) {
    const std::lock_guard lock(slot->mutex);
    all.insert(slot->segment.state().incarnation);
  }
  return all;
}

void LineageKeeper::BecomeCopy(Lineage* lineage) const {
  lineage->BecomeCopy(AllIncarnations(), options_.node, options_.lineage.address,
                      static_cast<uint32_t>(run::Random64()));
}

bool LineageKeeper::Store(const Lineage& lineage) const {
  const absl::Status stored = options_.lineage.write(lineage.Encode());
  if (!stored.ok()) spdlog::warn("cannot store the lineage{}", rpc::Fields("error", stored));
  return stored.ok();
}

}  // namespace sextant::storage

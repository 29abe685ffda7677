// See collect_task.h.
#include "storage-node/server/collect_task.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <span>
#include <utility>

#include "common/base/status.h"
#include "common/page/scratch.h"
#include "common/rpc/logging.h"
#include "storage-node/segment/read_back.h"

namespace sextant::storage {
namespace {

// What made a round fail, damage mostly, will not pass in a moment.
constexpr absl::Duration kRestAfterFailure = absl::Seconds(10);

// A search that finds nothing is followed by a rest in proportion to the segments that it visited.
// Otherwise every step of a scrub would search all segments.
constexpr size_t kSegmentsPerSearch = 64;
constexpr absl::Duration kRestPerSearch = absl::Milliseconds(10);

// Measuring the backlog visits every segment.
constexpr absl::Duration kBacklogInterval = absl::Milliseconds(100);

// On a small disk, all segments together wait for no more log than there is room.
constexpr uint64_t kRoomForLongWaits = 1ull << 30;
constexpr uint64_t kShortPostponement = 4;

// Versions are written before the log that they replace goes. Where room is short a round is small
// enough to come to its end, and worth it for little.
constexpr uint64_t kShortOfRoom = 64ull << 20;
constexpr uint64_t kBytesOfShortRound = 16ull << 20;

// The most that the read floor of an idle segment moves in one period.
constexpr uint64_t kIdleRecords = 256;
constexpr uint64_t kFreedBytesWhenIdle = 1ull << 20;

CollectOptions ForRoom(CollectOptions options, uint64_t room, uint32_t page_bytes,
                       size_t segments) {
  if (room >= kRoomForLongWaits) return options;
  options.max_postponement = std::min(options.max_postponement, kShortPostponement);
  options.min_bytes =
      std::min(options.min_bytes, page_bytes + room / segments / kShortPostponement);
  if (room >= kShortOfRoom) return options;
  options.max_records = std::min(options.max_records, kBytesOfShortRound / page_bytes);
  options.min_bytes = std::min(options.min_bytes, kBytesOfShortRound / 16);
  options.max_postponement = 1;
  return options;
}

}  // namespace

CollectTask::CollectTask(CollectOptions options, absl::Duration idle_after, SegmentStore* store,
                         SegmentReader* reader, Scheduler* scheduler, StorageNodeCounters* counters,
                         Outside outside)
    : options_(options),
      idle_after_(idle_after),
      store_(store),
      reader_(reader),
      scheduler_(scheduler),
      counters_(counters),
      outside_(std::move(outside)) {}

UpkeepTask::Step CollectTask::Work(Instant now, Shift* shift) {
  if (round_.has_value() && slot_->is_dropped) EndRound();
  if (!round_.has_value()) Begin(now);
  if (!round_.has_value()) {
    // Also after a failure: slower writers would not help a node that cannot collect.
    scheduler_->SetBacklog(0, store_->RoomLeft());
    return {.is_idle = true};
  }
  if (now >= next_measurement_) MeasureBacklog(now);
  const absl::StatusOr<uint64_t> bytes = Carry(shift);
  worked_ += rpc::SteadyNow() - now - shift->rested();
  if (!bytes.ok()) {
    Failed(bytes.status(), now);
    return {.is_idle = true};
  }
  if (round_->step() == CollectRound::Step::kFinished) Finished();
  return {.bytes = *bytes};
}

// The round's progress counts, or the backlog would fall in large steps and the pace with it.
void CollectTask::MeasureBacklog(Instant now) {
  next_measurement_ = now + kBacklogInterval;
  const uint64_t room = store_->RoomLeft();
  uint64_t backlog = 0;
  for (const std::vector<SegmentSlot*> slots = outside_.slots(); SegmentSlot * slot : slots) {
    std::lock_guard<std::mutex> lock(slot->mutex);
    backlog +=
        slot->segment.CollectBacklog(ForRoom(options_, room, slot->page_bytes, slots.size()));
  }
  scheduler_->SetBacklog(backlog - std::min(backlog, round_->bytes_done()), room);
}

// The log for which a round waits might not come, and erased pages would keep their space.
bool CollectTask::IsIdle(SegmentId segment, Lsn floor, Instant now) {
  Pace& pace = paces_.try_emplace(segment, Pace{now, floor}).first->second;
  if (now - pace.since >= idle_after_) pace = {now, floor, floor <= pace.floor + kIdleRecords};
  return pace.is_idle && floor <= pace.floor + kIdleRecords;
}

void CollectTask::Begin(Instant now) {
  if (now < rests_until_) return;
  std::vector<SegmentSlot*> slots = outside_.slots();
  std::ranges::sort(slots, {}, [](const SegmentSlot* slot) { return slot->id; });
  const auto next =
      std::ranges::find_if(slots, [this](const SegmentSlot* slot) { return last_ < slot->id; });
  std::rotate(slots.begin(), next, slots.end());
  const uint64_t room = store_->RoomLeft();
  const bool is_room_wanted = outside_.is_room_wanted();
  for (SegmentSlot* slot : slots) {
    std::optional<CollectPlan> plan;
    {
      std::lock_guard<std::mutex> lock(slot->mutex);
      CollectOptions options = ForRoom(options_, room, slot->page_bytes, slots.size());
      if (is_room_wanted) options.min_bytes = std::min(options.min_bytes, kFreedBytesWhenIdle);
      if (IsIdle(slot->id, slot->segment.read_floor(), now) || is_room_wanted) {
        options.max_postponement = 1;
        options.enough_freed_bytes = kFreedBytesWhenIdle;
      }
      plan = slot->segment.PlanCollect(options);
    }
    if (!plan.has_value()) continue;
    last_ = slot->id;
    slot_ = slot;
    erased_ = 0;
    worked_ = absl::ZeroDuration();
    const size_t pages_per_pass = options_.pass_bytes / slot->page_bytes;
    round_.emplace(*std::move(plan), pages_per_pass, options_.step_bytes / slot->page_bytes);
    // A run becomes a file, so short ones would make too many.
    writer_.emplace(store_, slot->id, /*least_run_pages=*/pages_per_pass / 2 + 1);
    return;
  }
  rests_until_ = now + kRestPerSearch * (slots.size() / kSegmentsPerSearch);
}

absl::StatusOr<uint64_t> CollectTask::Carry(Shift* shift) {
  CollectRound& round = *round_;
  switch (round.step()) {
    case CollectRound::Step::kMakeVersions:
      return MakeVersions(shift);
    case CollectRound::Step::kFlush:
      RETURN_IF_ERROR(Written(writer_->Flush()));
      round.Done();
      return 0;
    case CollectRound::Step::kReadBack: {
      const std::span<const PageVersion> versions = round.versions();
      RETURN_IF_ERROR(round.ReadBack(
          ReadBackPages(store_, slot_->id, writer_->Unverified(versions), round.through())));
      const size_t erased = std::min(erased_, versions.size());
      erased_ -= erased;
      return (versions.size() - erased) * slot_->page_bytes;
    }
    case CollectRound::Step::kMoveLogStart:
      RETURN_IF_ERROR(outside_.move_log_start(slot_, round.to()));
      round.Done();
      return 0;
    case CollectRound::Step::kDropVersions:
      if (absl::Status status = store_->DropOlderVersions(slot_->id, round.versions());
          !status.ok()) {
        outside_.on_write_error(status);
        return status;
      }
      round.Done();
      return 0;
    case CollectRound::Step::kFinished:
      break;
  }
  return 0;
}

absl::Status CollectTask::Written(absl::Status status) const {
  const bool is_refusal =
      absl::IsResourceExhausted(status) || absl::IsNotFound(status) || absl::IsCancelled(status);
  if (!status.ok() && !is_refusal) outside_.on_write_error(status);
  return status;
}

absl::StatusOr<uint64_t> CollectTask::MakeVersions(Shift* shift) {
  const std::span<const PageNo> pages = round_->pages();
  ASSIGN_OR_RETURN(const std::vector<SegmentReader::Version> versions,
                   reader_->MakeVersions(slot_, pages, round_->through(), shift));
  RETURN_IF_ERROR(Written(writer_->Write(pages, versions, shift)));
  size_t erased = 0;  // their zeros are compressed, so only reading the old version counts
  for (const SegmentReader::Version& version : versions) {
    erased += page::IsBlank(version.image.bytes) ? 1 : 0;
    if (version.is_new) counters_->pages_stored.Add();
    RETURN_IF_ERROR(round_->Made(version.image.lsn, version.had_base));
  }
  erased_ += erased;
  return (2 * pages.size() - erased) * slot_->page_bytes;
}

void CollectTask::Failed(const absl::Status& why, Instant now) {
  counters_->collect_failures.Add();
  spdlog::warn("log collection failed; the log is kept{}",
               rpc::Fields("volume", FormatVolumeId(slot_->id.volume), "pg", slot_->id.pg,
                           "through", round_->through(), "error", why));
  EndRound();
  rests_until_ = now + kRestAfterFailure;
}

void CollectTask::Finished() {
  counters_->collect_rounds.Add();
  spdlog::debug("log collected{}",
                rpc::Fields("volume", FormatVolumeId(slot_->id.volume), "pg", slot_->id.pg,
                            "log_start", round_->through(), "pages", round_->page_count()));
  scheduler_->Collected(round_->bytes(), worked_);
  EndRound();
}

void CollectTask::EndRound() {
  round_.reset();
  writer_.reset();
}

}  // namespace sextant::storage

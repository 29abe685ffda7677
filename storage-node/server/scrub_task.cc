// See scrub_task.h.
#include "storage-node/server/scrub_task.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <iterator>
#include <mutex>
#include <string>
#include <utility>

#include "common/rpc/logging.h"
#include "storage-node/segment/stored_bytes.h"
#include "storage-node/server/page_copier.h"

namespace sextant::storage {
namespace {

bool IsWitness(const protocol::SegmentStatus& status) {
  return !status.is_damaged && status.may_have_had <= status.scl;
}

}  // namespace

ScrubTask::ScrubTask(const UpkeepOptions& options, SegmentStore* store, DamageBook* book,
                     StorageNodeCounters* counters,
                     std::function<std::vector<SegmentSlot*>()> slots)
    : options_(options.scrub),
      listing_interval_(options.interval),
      store_(store),
      book_(book),
      counters_(counters),
      slots_(std::move(slots)),
      bytes_per_second_(options.scrub_bytes_per_second),
      budget_(bytes_per_second_) {}

UpkeepTask::Step ScrubTask::Work(Instant now, Shift* /*shift*/) {
  if (now >= next_interval_check_) CheckInterval(now);
  if (now < budget_.ready_at()) return {.is_idle = true, .wait = budget_.ready_at() - now};
  const std::vector<SegmentSlot*> slots = slots_();
  if (now >= next_listing_) {
    next_listing_ = now + listing_interval_;
    RemoveReplacedFiles(slots);
  }
  std::optional<uint64_t> bytes = files_lead_bytes_ == 0 ? CheckFile(now) : std::nullopt;
  if (!bytes.has_value()) bytes = VerifySegment(slots, now);
  if (!bytes.has_value()) bytes = CheckFile(now);
  if (!bytes.has_value()) return {.is_idle = true};
  counters_->scrub_bytes.Add(*bytes);
  budget_.Spend(*bytes, now);
  return {.bytes = *bytes};
}

// A pass can take days, so its time is estimated from the sizes as soon as it is late.
void ScrubTask::CheckInterval(Instant now) {
  next_interval_check_ = now + std::max(options_.interval / 4, absl::Seconds(1));
  const std::vector<SegmentSlot*> slots = slots_();
  absl::Duration time;
  for (const SegmentSlot* slot : slots) {
    const auto scrub = scrubs_.find(slot->id);
    if (scrub != scrubs_.end()) time = std::max(time, scrub->second.PassTime(now));
  }
  // The check of a file is paid for afterwards, and can keep all segments from beginning.
  time = std::max(time, budget_.ready_at() - now);
  if (time <= std::max(options_.interval, absl::Seconds(1))) {
    late_pass_seconds_ = 0;
    return;
  }
  uint64_t bytes = 0;
  for (SegmentSlot* slot : slots) {
    bytes += store_->EstimatePageBytes(slot->id) +
             (EndOfStoredPages(store_, *slot) - slot->first_page) * slot->page_bytes;
    const std::lock_guard<std::mutex> lock(slot->mutex);
    bytes += slot->segment.log_bytes();
  }
  const auto seconds =
      std::max(absl::ToInt64Seconds(time) + 1, static_cast<int64_t>(bytes / bytes_per_second_));
  if (late_pass_seconds_.exchange(seconds) > 0) return;
  spdlog::warn("the scrub cannot keep its interval: raise --scrub-rate, or --scrub-interval-s{}",
               rpc::Fields("interval", absl::FormatDuration(options_.interval), "real_interval",
                           absl::FormatDuration(absl::Seconds(seconds))));
}

std::optional<uint64_t> ScrubTask::CheckFile(Instant now) {
  if (file_checks_.empty() && now >= next_file_pass_) {
    next_file_pass_ = now + options_.interval;
    std::ranges::move(store_->PlanFileChecks(), std::back_inserter(file_checks_));
  }
  if (file_checks_.empty()) return std::nullopt;
  const uint64_t bytes = file_checks_.front()();
  file_checks_.pop_front();
  files_lead_bytes_ = bytes;
  return bytes;
}

void ScrubTask::RemoveReplacedFiles(const std::vector<SegmentSlot*>& slots) {
  std::vector<std::string> names = store_->FilesSetAside();
  // A segment learns only from a read what it has lost with a file.
  if (!std::ranges::includes(set_aside_, names)) scrubs_.clear();
  set_aside_ = std::move(names);
  if (set_aside_.empty() || store_->IsMendedByOpening()) return;
  if (!std::ranges::all_of(slots, std::bind_front(&ScrubTask::IsVerifiedWhole, this))) return;
  absl::Status status = store_->MayHaveUnflushedPages() ? store_->FlushPages() : absl::OkStatus();
  if (status.ok()) status = store_->RemoveSetAside(set_aside_);
  if (status.ok()) {
    spdlog::info("all segments are whole; removed the damaged files that were set aside{}",
                 rpc::Fields("files", set_aside_.size()));
  } else {
    next_listing_ = next_listing_ + options_.interval;
    spdlog::warn("cannot remove the damaged files that were set aside{}",
                 rpc::Fields("error", status));
  }
}

bool ScrubTask::IsVerifiedWhole(SegmentSlot* slot) {
  const auto scrub = scrubs_.find(slot->id);
  if (scrub == scrubs_.end() || scrub->second.passes() == 0) return false;
  {
    std::lock_guard<std::mutex> lock(slot->mutex);
    if (!IsWitness(slot->segment.Status())) return false;
    if (slot->rebuild.has_value() || slot->damaged_pages > 0) return false;
  }
  // The slot counts a damaged page only once its repair has begun, so another pass must tell.
  if (with_damaged_pages_.erase(slot->id) == 0) return true;
  scrubs_.erase(scrub);
  return false;
}

std::optional<uint64_t> ScrubTask::VerifySegment(const std::vector<SegmentSlot*>& slots,
                                                 Instant now) {
  // Listing the segments costs about as much as verifying this many empty ones.
  size_t empty_steps = slots.size() / 64;
  for (size_t i = 0; i < slots.size(); ++i) {
    SegmentSlot* slot = slots[turn_++ % slots.size()];
    Scrub& scrub = scrubs_.try_emplace(slot->id, options_).first->second;
    const Scrub::Step step = scrub.Next(now);
    uint64_t bytes = 0;
    if (const auto* log = std::get_if<Scrub::VerifyLog>(&step)) {
      bytes = VerifyLog(slot, &scrub, *log);
    } else if (const auto* pages = std::get_if<Scrub::VerifyPages>(&step)) {
      bytes = VerifyPages(slot, &scrub, *pages, now);
    } else {
      continue;
    }
    if (bytes == 0 && i + 1 < slots.size() && empty_steps-- > 0) continue;
    files_lead_bytes_ -= std::min(files_lead_bytes_, bytes);
    return bytes;
  }
  return std::nullopt;
}

uint64_t ScrubTask::VerifyLog(SegmentSlot* slot, Scrub* scrub, const Scrub::VerifyLog& step) {
  LogReadPlan plan;
  {
    std::lock_guard<std::mutex> lock(slot->mutex);
    plan = slot->segment.PlanScrub(step.after, step.max_bytes);
  }
  std::map<LogPosition, std::vector<RecordLocation>> batches;
  for (const RecordLocation& at : plan.records) batches[at.position].push_back(at);
  uint64_t bytes = 0;
  for (const auto& [position, records] : batches) bytes += VerifyBatch(slot, position, records);
  scrub->LogVerified(plan.is_last ? std::nullopt : std::optional<Lsn>(plan.records.back().lsn));
  return bytes;
}

uint64_t ScrubTask::VerifyBatch(SegmentSlot* slot, LogPosition position,
                                const std::vector<RecordLocation>& records) {
  const absl::StatusOr<std::string> bytes = store_->ReadBatch(slot->id, position);
  absl::Status status =
      bytes.ok() ? storage::VerifyBatch(slot->id, *bytes, records) : bytes.status();
  if (absl::IsDataLoss(status) || absl::IsNotFound(status)) book_->Batch(slot, position, status);
  return bytes.ok() ? bytes->size() : 0;
}

uint64_t ScrubTask::VerifyPages(SegmentSlot* slot, Scrub* scrub, const Scrub::VerifyPages& step,
                                Instant now) {
  uint64_t bytes = 0;
  const auto next = store_->ScanPages(
      slot->id, step.from, step.limit,
      [&](PageNo page, Lsn lsn, const absl::StatusOr<page::PageImage>& image) {
        bytes += slot->page_bytes;
        if (!absl::IsDataLoss(image.status())) return;
        counters_->damaged_pages.Add();
        with_damaged_pages_.insert(slot->id);
        spdlog::warn("a stored page version is damaged{}",
                     rpc::Fields("volume", FormatVolumeId(slot->id.volume), "pg", slot->id.pg,
                                 "page", page, "lsn", lsn, "error", image.status()));
        book_->Page(slot->id, {page, lsn});
      });
  scrub->PagesVerified(next.ok() ? *next : std::nullopt, now);
  if (!next.ok() || !next->has_value()) counters_->scrub_passes.Add();
  return bytes;
}

}  // namespace sextant::storage

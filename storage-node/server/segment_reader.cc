// See segment_reader.h.
#include "storage-node/server/segment_reader.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/run/watchdog.h"
#include "storage-node/segment/stored_bytes.h"

namespace sextant::storage {
namespace {

Lsn LogStartOf(SegmentSlot* slot) {
  std::lock_guard<std::mutex> lock(slot->mutex);
  return slot->segment.log_start();
}

// Whether copying the bytes between two records costs less than a second read.
bool FollowsClosely(const RecordLocation& before, const RecordLocation& next) {
  constexpr uint32_t kMaxGapBytes = 32 << 10;
  const uint32_t end = before.offset + before.size;
  return next.position == before.position && next.offset >= end &&
         next.offset - end <= kMaxGapBytes;
}

}  // namespace

SegmentReader::SegmentReader(SegmentStore* store, StorageNodeCounters* counters, DamageBook* book,
                             int store_page_after_records,
                             std::function<void(absl::Status)> on_write_error)
    : store_(store),
      counters_(counters),
      book_(book),
      store_page_after_records_(store_page_after_records),
      on_write_error_(std::move(on_write_error)) {}

template <typename Reply, typename Read>
absl::StatusOr<Reply> SegmentReader::Retrying(SegmentSlot* slot, Read read) {
  while (true) {
    const Lsn log_start = LogStartOf(slot);
    absl::StatusOr<Reply> reply = read(log_start);
    // What it found may be what a drop left, or what was made anew since.
    if (slot->is_dropped) return absl::NotFoundError("the segment was dropped: read elsewhere");
    const bool may_be_overtaken =
        absl::IsAborted(reply.status()) || absl::IsDataLoss(reply.status());
    if (!may_be_overtaken || LogStartOf(slot) == log_start) return reply;
  }
}

absl::StatusOr<protocol::ReadPagesReply> SegmentReader::ReadPages(
    SegmentSlot* slot, const protocol::ReadPagesRequest& request) {
  return Retrying<protocol::ReadPagesReply>(
      slot, [&](Lsn log_start) { return TryReadPages(slot, request, log_start); });
}

absl::StatusOr<protocol::ReadPagesReply> SegmentReader::TryReadPages(
    SegmentSlot* slot, const protocol::ReadPagesRequest& request, Lsn log_start) {
  ASSIGN_OR_RETURN(std::vector<Base> bases,
                   ReadBases(*slot, request.pages, request.read_point, log_start));
  std::vector<Lsn> base_lsns;
  for (const Base& base : bases) base_lsns.push_back(base.lsn());
  absl::StatusOr<std::vector<PageReadPlan>> plans;
  {
    std::lock_guard<std::mutex> lock(slot->mutex);
    plans = slot->segment.PlanPageRead(request, base_lsns);
  }
  RETURN_IF_ERROR(plans.status());
  if (!plans->empty() && plans->front().log_start != log_start) {
    return absl::AbortedError("the start of the log has advanced");
  }
  ASSIGN_OR_RETURN(std::vector<PageFold> folds, MakePages(slot, *plans, &bases, /*shift=*/nullptr));
  protocol::ReadPagesReply reply;
  reply.pages.reserve(folds.size());
  for (size_t i = 0; i < folds.size(); ++i) {
    const PageReadPlan& plan = (*plans)[i];
    const int applied = folds[i].applied();
    const page::PageImage& image = reply.pages.emplace_back(std::move(folds[i]).Take());
    const bool is_worth_it = applied >= store_page_after_records_ || bases[i].is_damaged;
    if (plan.may_store && applied > 0 && is_worth_it) Keep(*slot, plan.page, image);
  }
  counters_->page_reads.Add(reply.pages.size());
  return reply;
}

absl::StatusOr<std::vector<SegmentReader::Base>> SegmentReader::ReadBases(
    const SegmentSlot& slot, std::span<const PageNo> pages, Lsn read_point, Lsn log_start) {
  std::vector<FoundPage> found = store_->ReadPages(slot.id, pages, read_point);
  std::vector<Base> bases;
  bases.reserve(pages.size());
  for (size_t i = 0; i < pages.size(); ++i) {
    const absl::Status& status = found[i].status();
    if (!status.ok() && !absl::IsDataLoss(status)) return status;
    bases.push_back(status.ok() ? Base{*std::move(found[i])}
                                : BaseBelowDamage(slot, pages[i], read_point, log_start, status));
  }
  return bases;
}

SegmentReader::Base SegmentReader::BaseBelowDamage(const SegmentSlot& slot, PageNo page,
                                                   Lsn read_point, Lsn log_start,
                                                   const absl::Status& damage) {
  counters_->damaged_pages.Add();
  spdlog::warn("stored page version is damaged, making the page from the log{}",
               rpc::Fields("volume", FormatVolumeId(slot.id.volume), "pg", slot.id.pg, "page", page,
                           "read_point", read_point, "error", damage));
  book_->PageOf(slot.id, page);
  Base base{.is_damaged = true};
  // The log goes back no further than to the version that was made where it starts.
  if (log_start > Lsn() && log_start < read_point) {
    FoundPage image = store_->ReadPage(slot.id, page, log_start);
    if (image.ok()) base.image = *std::move(image);
  }
  return base;
}

absl::StatusOr<std::vector<PageFold>> SegmentReader::MakePages(
    SegmentSlot* slot, const std::vector<PageReadPlan>& plans, std::vector<Base>* bases,
    Shift* shift) {
  std::vector<PageFold> folds;
  folds.reserve(plans.size());
  std::vector<PlannedRecord> records;
  for (size_t i = 0; i < plans.size(); ++i) {
    const PageReadPlan& plan = plans[i];
    Base& base = (*bases)[i];
    if (base.is_damaged && plan.records.empty()) {
      return absl::DataLossError(Text("page ", plan.page, " as of ", plan.read_point,
                                      ": its stored version is damaged and its log, up to ",
                                      plan.log_start, ", was collected: read elsewhere"));
    }
    ASSIGN_OR_RETURN(PageFold fold,
                     PageFold::Start(plan.page, slot->page_bytes, std::move(base.image)));
    folds.push_back(std::move(fold));
    for (const RecordLocation& at : plan.records) records.push_back({at, i});
  }
  std::ranges::sort(records, {}, [](const PlannedRecord& record) { return record.at.lsn; });
  for (auto first = records.begin(); first != records.end();) {
    auto end = std::next(first);
    while (end != records.end() && FollowsClosely(std::prev(end)->at, end->at)) ++end;
    RETURN_IF_ERROR(ApplyRun(slot, {first, end}, &folds));
    first = end;
    if (shift != nullptr) shift->Yield();
  }
  counters_->records_applied.Add(records.size());
  return folds;
}

absl::Status SegmentReader::ApplyRun(SegmentSlot* slot, std::span<const PlannedRecord> run,
                                     std::vector<PageFold>* folds) {
  const RecordLocation &first = run.front().at, &last = run.back().at;
  const absl::StatusOr<std::string> bytes = store_->ReadRecord(
      slot->id, first.position, first.offset, last.offset + last.size - first.offset);
  for (const auto& [at, page] : run) {
    const absl::StatusOr<log::RecordView> record =
        bytes.ok()
            ? VerifyRecord(slot->id, at,
                           std::string_view(*bytes).substr(at.offset - first.offset, at.size))
            : AsLoss(bytes.status());
    if (absl::IsDataLoss(record.status())) book_->Batch(slot, at.position, record.status());
    RETURN_IF_ERROR(record.status());
    RETURN_IF_ERROR((*folds)[page].Apply(*record));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<SegmentReader::Version>> SegmentReader::MakeVersions(
    SegmentSlot* slot, std::span<const PageNo> pages, Lsn through, Shift* shift) {
  std::vector<PageNo> based;  // those that are not freed, whose stored versions count
  for (const PageNo page : pages) {
    std::lock_guard<std::mutex> lock(slot->mutex);
    if (!slot->segment.IsFreedThrough(page, through)) based.push_back(page);
  }
  ASSIGN_OR_RETURN(std::vector<Base> found, ReadBases(*slot, based, through, LogStartOf(slot)));
  std::vector<Base> bases(pages.size());
  std::vector<PageReadPlan> plans;
  std::vector<Version> versions;
  for (size_t i = 0, next = 0; i < pages.size(); ++i) {
    const bool is_freed = next == based.size() || based[next] != pages[i];
    if (!is_freed) bases[i] = std::move(found[next++]);
    versions.push_back({.had_base = is_freed || bases[i].image.has_value() || bases[i].is_damaged});
    shift->Yield();
    // Page by page, so that commits get the lock in between.
    std::lock_guard<std::mutex> lock(slot->mutex);
    plans.push_back(slot->segment.PlanVersion(pages[i], through, bases[i].lsn()));
  }
  ASSIGN_OR_RETURN(std::vector<PageFold> folds, MakePages(slot, plans, &bases, shift));
  for (size_t i = 0; i < pages.size(); ++i) {
    versions[i].is_new = folds[i].applied() > 0 || bases[i].is_damaged;
    versions[i].image = std::move(folds[i]).Take();
  }
  return versions;
}

void SegmentReader::Keep(const SegmentSlot& slot, PageNo page, const page::PageImage& image) {
  const run::Watched watched(run::Task::kLongWork);  // the store may wait for a compaction
  const absl::Status status = store_->WritePage(slot.id, page, image);
  if (status.ok()) {
    counters_->pages_stored.Add();
  } else if (!absl::IsResourceExhausted(status)) {
    on_write_error_(status);
  }
}

absl::StatusOr<protocol::ReadLogReply> SegmentReader::ReadLog(
    SegmentSlot* slot, const protocol::ReadLogRequest& request) {
  return Retrying<protocol::ReadLogReply>(
      slot, [&](Lsn /*log_start*/) { return TryReadLog(slot, request); });
}

absl::StatusOr<protocol::ReadLogReply> SegmentReader::TryReadLog(
    SegmentSlot* slot, const protocol::ReadLogRequest& request) {
  absl::StatusOr<LogReadPlan> plan;
  {
    std::lock_guard<std::mutex> lock(slot->mutex);
    plan = slot->segment.PlanLogRead(request);
  }
  RETURN_IF_ERROR(plan.status());
  protocol::ReadLogReply reply{.scl = plan->scl, .is_last = plan->is_last};
  // Neighbours mostly lie in one batch: it is fetched once.
  LogPosition position;
  std::string batch;
  for (const RecordLocation& at : plan->records) {
    if (at.position != position) {
      absl::StatusOr<std::string> bytes = store_->ReadBatch(slot->id, at.position);
      const absl::Status status = AsLoss(bytes.status());
      if (absl::IsDataLoss(status)) book_->Batch(slot, at.position, status);
      RETURN_IF_ERROR(status);
      batch = *std::move(bytes);
      position = at.position;
    }
    absl::StatusOr<log::RecordView> record =
        absl::DataLossError(Text("the batch at position ", position, " is cut short"));
    if (at.offset <= batch.size() && at.size <= batch.size() - at.offset) {
      record = VerifyRecord(slot->id, at, std::string_view(batch).substr(at.offset, at.size));
    }
    if (absl::IsDataLoss(record.status())) book_->Batch(slot, at.position, record.status());
    RETURN_IF_ERROR(record.status());
    reply.records.push_back({record->header, std::string(record->payload)});
  }
  return reply;
}

}  // namespace sextant::storage

// See edit_plans.h.
#include "compute-node/volume/edit_plans.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "backup/archive/setting.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/scratch.h"
#include "common/raw/layout.h"
#include "common/raw/limits.h"
#include "common/run/clock.h"
#include "compute-node/records/catalog.h"

namespace sextant::compute {
namespace {

using page::EditBatch;

// Record appends that are joined share their pages and their redo records, up to so many bytes.
constexpr uint64_t kMostJoinedBytes = 256 << 10;

absl::Status CheckEdit(const EditBatch& batch, const EditBatch::Edit& edit, uint32_t page_bytes) {
  for (const EditBatch::Range& range : batch.RangesOf(edit)) {
    if (edit.is_image && range.size != page_bytes && range.size != 0) {
      return absl::InvalidArgumentError(
          Text("an image of ", range.size, " bytes for a page of ", page_bytes));
    }
    if (range.offset > page_bytes || range.size > page_bytes - range.offset) {
      return absl::InvalidArgumentError(Text("a range at ", range.offset, " of ", range.size,
                                             " bytes in a page of ", page_bytes));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckEdits(const EditBatch& batch, std::span<const EditBatch::Edit> edits,
                        uint32_t page_bytes) {
  for (const EditBatch::Edit& edit : edits) RETURN_IF_ERROR(CheckEdit(batch, edit, page_bytes));
  if (edits.size() <= 1) return absl::OkStatus();
  std::vector<PageNo> pages;
  pages.reserve(edits.size());
  for (const EditBatch::Edit& edit : edits) pages.push_back(edit.page);
  std::ranges::sort(pages);
  if (std::ranges::adjacent_find(pages) == pages.end()) return absl::OkStatus();
  return absl::InvalidArgumentError("a page is edited twice in one mini-transaction");
}

absl::Status CheckRecords(const EditBatch& batch, const EditBatch::Mtr& mtr,
                          const EditBatch::RecordAppend& append) {
  for (const EditBatch::Range& record : batch.RecordsOf(append)) {
    RETURN_IF_ERROR(raw::CheckRecordSize(record.size));
  }
  if (append.record_count > 0 || (mtr.edit_count == 0 && append.trim_before == 0)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      "an append that edits pages or trims needs a record, by which a repetition is recognized");
}

// Empty: the edit frees the page.
std::string Apply(const EditBatch& batch, const EditBatch::Edit& edit, const std::string& base) {
  if (edit.is_image) return std::string(batch.BytesOf(batch.RangesOf(edit).front()));
  std::string after = base;
  for (const EditBatch::Range& range : batch.RangesOf(edit)) {
    batch.BytesOf(range).copy(after.data() + range.offset, range.size);
  }
  return after;
}

// Nodes remember whether a volume is raw, and the archiver trusts its setting.
absl::Status CheckReservedPages(const EditBatch::Edit& edit, const PageWrite& write) {
  const page::PageImage& base = *write.base;
  if (write.page == raw::kHeaderPage && LsnForClients(base) != Lsn() &&
      raw::IsRawHeader(write.after) != raw::IsRawHeader(base.bytes)) {
    return absl::InvalidArgumentError(
        "only a volume that was never written can become raw, and it stays so: create a new "
        "database");
  }
  if (write.page != backup::SettingPage(static_cast<uint32_t>(base.bytes.size())) ||
      !backup::HoldsSetting(base.bytes) || write.after == base.bytes) {
    return absl::OkStatus();
  }
  const bool is_setting = backup::HoldsSetting(write.after) || page::IsBlank(write.after);
  if (is_setting && edit.is_image && edit.base_lsn.has_value()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text("page ", write.page, " holds the setting of the continuous archive: use another page, ",
           "or a raw volume, in which all pages are the engine's"));
}

}  // namespace

size_t PrefetchEdits(WriterVolume* volume, std::span<const EditBatch::Edit> edits) {
  if (edits.empty()) return 0;
  std::vector<PageNo> missing;
  raw::PageMap map;  // a guess while the header is missing
  if (const PageRef header = volume->CachedHead(raw::kHeaderPage)) {
    map = raw::PagesOfEngine(header->bytes).value_or(map);
  } else {
    missing.push_back(raw::kHeaderPage);
  }
  const uint64_t window = volume->PrefetchWindow();
  size_t seen = 0;
  for (; seen < edits.size() && missing.size() < window; ++seen) {
    const PageNo page = map.ToPhysical(edits[seen].page.value());
    if (!volume->HasHead(page)) missing.push_back(page);
  }
  if (missing.empty()) return seen;
  const auto view = volume->OpenView(volume->head());
  if (view.ok()) volume->Prefetch(**view, missing);
  return seen;
}

absl::Duration EditPlans::TimeoutAt(size_t index) const {
  return TimeoutOf(batch_->mtrs()[index], default_timeout_);
}

absl::Status EditPlans::Check(size_t index) const {
  const EditBatch::Mtr& mtr = batch_->mtrs()[index];
  if (mtr.append.has_value()) {
    RETURN_IF_ERROR(CheckRecords(*batch_, mtr, *mtr.append));
  } else if (mtr.edit_count == 0) {
    return absl::InvalidArgumentError("a mini-transaction without edits");
  }
  return CheckEdits(*batch_, batch_->EditsOf(mtr), volume_.growth().geometry().page_bytes);
}

void EditPlans::PrefetchFrom(size_t index) {
  const size_t first = batch_->mtrs()[index].first_edit;
  if (first < prefetched_) return;
  prefetched_ = first + PrefetchEdits(&volume_, batch_->edits().subspan(first));
}

// The engine's edits come last, so the commit's LSN is that of its last page, as without records.
MtrPlan EditPlans::Plan(size_t index, records::PageSource* pages) {
  const EditBatch::Mtr& mtr = batch_->mtrs()[index];
  MtrPlan plan{.reads_logs = mtr.append.has_value()};
  if (mtr.append.has_value()) {
    const absl::StatusOr<bool> is_new = PlanRecords(index, pages, &plan);
    plan.refusal = is_new.status();
    if (!is_new.value_or(false)) return plan;
  }
  if (mtr.edit_count > 0) plan.refusal = PlanEdits(mtr, pages, &plan);
  return plan;
}

size_t EditPlans::CountJoined(size_t index) const {
  const std::span<const EditBatch::Mtr> mtrs = batch_->mtrs().subspan(index);
  const EditBatch::RecordAppend& first = mtrs.front().append.value();
  uint64_t position = first.position;
  size_t count = 0;
  for (; count < mtrs.size(); ++count) {
    const std::optional<EditBatch::RecordAppend>& append = mtrs[count].append;
    const bool continues = append.has_value() && mtrs[count].edit_count == 0 &&
                           append->trim_before == 0 && append->position == position &&
                           append->term == first.term &&
                           batch_->BytesOf(append->log) == batch_->BytesOf(first.log) &&
                           append->log.first_byte - first.log.first_byte < kMostJoinedBytes &&
                           CheckRecords(*batch_, mtrs[count], *append).ok();
    if (!continues) break;
    position += append->record_count;
  }
  return std::max<size_t>(count, 1);
}

absl::StatusOr<bool> EditPlans::PlanRecords(size_t index, records::PageSource* pages,
                                            MtrPlan* plan) const {
  plan->count = CountJoined(index);
  plan->room = RoomUse::kGrows;
  const std::span<const EditBatch::Mtr> mtrs = batch_->mtrs().subspan(index, plan->count);
  std::vector<std::string_view> records;
  for (const EditBatch::Mtr& mtr : mtrs) {
    for (const EditBatch::Range& record : batch_->RecordsOf(mtr.append.value())) {
      records.push_back(batch_->BytesOf(record));
    }
  }
  const EditBatch::RecordAppend& append = mtrs.front().append.value();
  ASSIGN_OR_RETURN(records::LogSpace space, records::LogSpace::Open(pages));
  ASSIGN_OR_RETURN(records::RecordLog log, records::FindLog(&space, batch_->BytesOf(append.log)));
  ASSIGN_OR_RETURN(const bool is_new, log.Append({.term = append.term,
                                                  .position = append.position,
                                                  .records = records,
                                                  .trim_before = append.trim_before,
                                                  .has_edits = mtrs.front().edit_count > 0,
                                                  .writer = writer_,
                                                  .time_us = absl::ToUnixMicros(run::WallTime())}));
  AddChanges(std::move(space), plan);
  return is_new;
}

absl::Status EditPlans::PlanEdits(const EditBatch::Mtr& mtr, records::PageSource* pages,
                                  MtrPlan* plan) const {
  ASSIGN_OR_RETURN(const PageRef header, pages->Get(raw::kHeaderPage));
  ASSIGN_OR_RETURN(const raw::PageMap engine, raw::PagesOfEngine(header->bytes));
  const bool is_raw = !engine.is_identity();
  const raw::PageMap map = mtr.is_physical ? raw::PageMap() : engine;
  const std::span<const EditBatch::Edit> edits = batch_->EditsOf(mtr);
  const size_t first = plan->writes.size();
  plan->writes.reserve(first + edits.size());
  absl::Status found;
  for (const EditBatch::Edit& edit : edits) {
    const PageNo page = map.ToPhysical(edit.page.value());
    absl::StatusOr<PageRef> base = pages->Get(page);
    found.Update(base.status());
    if (base.ok()) plan->writes.push_back({page, *std::move(base)});
  }
  RETURN_IF_ERROR(found);
  for (size_t i = 0; i < edits.size(); ++i) {
    PageWrite& write = plan->writes[first + i];
    const page::PageImage& base = *write.base;
    if (edits[i].base_lsn.has_value() && edits[i].base_lsn != LsnForClients(base)) {
      return absl::AbortedError(Text("page ", edits[i].page, " is now at lsn ", LsnForClients(base),
                                     ", not ", edits[i].base_lsn.value_or(Lsn())));
    }
    write.after = Apply(*batch_, edits[i], base.bytes);
    // Other volumes may lie on storage nodes that do not know the record which frees a page.
    if (!is_raw) write.after.resize(base.bytes.size());
    RETURN_IF_ERROR(CheckReservedPages(edits[i], write));
    if (is_raw && !write.after.empty()) plan->room = RoomUse::kGrows;
  }
  return absl::OkStatus();
}

}  // namespace sextant::compute

// See mtr_appender.h.
#include "compute-node/volume/mtr_appender.h"

#include <algorithm>
#include <utility>

#include "compute-node/volume/batch_append.h"
#include "compute-node/volume/edit_plans.h"

namespace sextant::compute {
namespace {

uint64_t CountLogs(records::LogSpace* space) {
  return space->LoadDirectory().value_or(records::Directory()).log_count;
}

class OneLogChange final : public MtrSeries {
 public:
  OneLogChange(MtrAppender::LogChange change, RoomUse use, absl::Duration timeout)
      : change_(std::move(change)), use_(use), timeout_(timeout) {}

  size_t size() const override { return 1; }
  absl::Duration TimeoutAt(size_t) const override { return timeout_; }
  MtrPlan Plan(size_t, records::PageSource* pages) override {
    absl::StatusOr<records::LogSpace> space = records::LogSpace::Open(pages);
    if (!space.ok()) return {.refusal = space.status(), .reads_logs = true};
    const uint64_t logs_before = CountLogs(&*space);
    MtrPlan plan{.refusal = change_(&*space), .room = use_, .reads_logs = true};
    if (!plan.refusal.ok()) return plan;
    // New logs must not take the room that is left for fences and deletions.
    if (CountLogs(&*space) > logs_before) plan.room = std::max(use_, RoomUse::kReuses);
    AddChanges(*std::move(space), &plan);
    return plan;
  }

 private:
  const MtrAppender::LogChange change_;
  const RoomUse use_;
  const absl::Duration timeout_;
};

}  // namespace

void MtrAppender::AppendAll(std::shared_ptr<const page::EditBatch> batch, absl::Duration timeout,
                            Progress progress) {
  AppendSeries(&volume_, &write_lock_,
               std::make_unique<EditPlans>(&volume_, id_, std::move(batch), timeout),
               std::move(progress));
}

void MtrAppender::Prefetch(const page::EditBatch& batch) {
  if (volume_.CheckWrites().ok()) PrefetchEdits(&volume_, batch.edits());
}

void MtrAppender::ChangeLogs(LogChange change, RoomUse use, absl::Duration timeout,
                             Appended appended) {
  AppendSeries(&volume_, &write_lock_,
               std::make_unique<OneLogChange>(std::move(change), use, timeout),
               [appended = std::move(appended)](auto results) { appended(results.front()); });
}

}  // namespace sextant::compute

// See mtr_appender.h.
#include "compute-node/volume/mtr_appender.h"

#include <utility>

#include "compute-node/volume/batch_append.h"
#include "compute-node/volume/edit_plans.h"

namespace sextant::compute {
namespace {

class OneLogChange final : public MtrSeries {
 public:
  OneLogChange(MtrAppender::LogChange change, RoomUse use, absl::Duration timeout)
      : change_(std::move(change)), use_(use), timeout_(timeout) {}

  size_t size() const override { return 1; }
  absl::Duration TimeoutAt(size_t) const override { return timeout_; }
  MtrPlan Plan(size_t, records::PageSource* pages) override {
    absl::StatusOr<records::LogSpace> space = records::LogSpace::Open(pages);
    MtrPlan plan{.refusal = space.ok() ? change_(&*space) : space.status(),
                 .room = use_,
                 .reads_logs = true};
    if (plan.refusal.ok()) AddChanges(*std::move(space), &plan);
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

// See record_calls.h.
#include "tests/simulation/records/record_calls.h"

#include <algorithm>
#include <span>
#include <utility>

#include "common/base/status.h"
#include "common/run/outcome.h"
#include "compute-node/records/catalog.h"
#include "compute-node/volume/batch_append.h"
#include "compute-node/volume/edit_plans.h"
#include "fault/history/record_draws.h"

namespace sextant::simulation {
namespace {

// The series of MtrAppender::AppendAll. The checkers must know each page before it is sent.
class ObservedPlans final : public compute::MtrSeries {
 public:
  ObservedPlans(ComputeHost* host, std::shared_ptr<const page::EditBatch> batch,
                absl::Duration timeout)
      : volume_(host->observed()),
        plans_(&host->volume(), host->epoch().value(), std::move(batch), timeout) {}

  size_t size() const override { return plans_.size(); }
  absl::Duration TimeoutAt(size_t index) const override { return plans_.TimeoutAt(index); }
  absl::Status Check(size_t index) const override { return plans_.Check(index); }
  void PrefetchFrom(size_t index) override { plans_.PrefetchFrom(index); }
  compute::MtrPlan Plan(size_t index, records::PageSource* pages) override {
    compute::MtrPlan plan = plans_.Plan(index, pages);
    if (plan.refusal.ok()) volume_.Expect(plan.writes);
    return plan;
  }

 private:
  ObservedVolume& volume_;
  compute::EditPlans plans_;
};

class ViewedPages final : public records::PageSource {
 public:
  ViewedPages(compute::PageVolume* volume, const compute::ReadView* view)
      : volume_(*volume), view_(*view) {}

  // An error of the storage nodes must not look like one of the log.
  absl::StatusOr<records::PageRef> Get(PageNo page) override {
    const volume::Geometry geometry = volume_.geometry();
    if (!geometry.Contains(page)) {
      return std::make_shared<const page::PageImage>(
          page::PageImage{Lsn(), std::string(geometry.page_bytes, '\0')});
    }
    absl::StatusOr<records::PageRef> image = volume_.ReadPage(view_, page);
    if (image.ok()) return image;
    return absl::UnavailableError(image.status().message());
  }
  void Prefetch(const std::vector<PageNo>& pages) override { volume_.Prefetch(view_, pages); }

 private:
  compute::PageVolume& volume_;
  const compute::ReadView& view_;
};

CallAnswer AnswerWhenDurable(ComputeHost* host, const absl::StatusOr<Lsn>& lsn,
                             absl::Duration timeout) {
  if (!lsn.ok()) return {fault::Outcome::kAborted, lsn.status()};
  const run::Outcome<absl::Status> durable;
  host->pages().WhenDurable(*lsn, timeout,
                            [durable](const absl::Status& status) { durable.Set(status); });
  const absl::Status status = durable.Take();
  return {status.ok() ? fault::Outcome::kCommitted : fault::Outcome::kUnknown, status};
}

}  // namespace

std::vector<CallAnswer> AppendAt(ComputeHost* host, std::shared_ptr<const page::EditBatch> batch,
                                 absl::Duration timeout) {
  const size_t count = batch->mtrs().size();
  std::vector<absl::StatusOr<Lsn>> results;
  const run::Outcome<bool> has_all;
  compute::AppendSeries(&host->volume(), &host->write_lock(),
                        std::make_unique<ObservedPlans>(host, std::move(batch), timeout),
                        [&, has_all](std::span<const absl::StatusOr<Lsn>> more) {
                          host->observed().ReportExpected();
                          results.insert(results.end(), more.begin(), more.end());
                          if (results.size() == count) has_all.Set(true);
                        });
  has_all.Take();
  std::vector<CallAnswer> answers;
  answers.reserve(count);
  for (const auto& lsn : results) answers.push_back(AnswerWhenDurable(host, lsn, timeout));
  return answers;
}

CallAnswer ChangeLogsAt(ComputeHost* host, const compute::MtrAppender::LogChange& change,
                        absl::Duration timeout) {
  const auto observed = [host, &change](records::LogSpace* space) -> absl::Status {
    RETURN_IF_ERROR(change(space));
    compute::MtrPlan plan;
    compute::AddChanges(*space, &plan);
    host->observed().Expect(plan.writes);
    return absl::OkStatus();
  };
  const run::Outcome<absl::StatusOr<Lsn>> appended;
  compute::MtrAppender(&host->volume(), &host->write_lock())
      .ChangeLogs(observed, compute::RoomUse::kFrees, timeout,
                  [host, appended](const absl::StatusOr<Lsn>& lsn) {
                    host->observed().ReportExpected();
                    appended.Set(lsn);
                  });
  return AnswerWhenDurable(host, appended.Take(), timeout);
}

absl::StatusOr<LogSight> ReadLogAt(compute::PageVolume* volume, const LogRead& read) {
  ASSIGN_OR_RETURN(const auto view, volume->OpenView(volume->vdl()));
  ViewedPages pages(volume, view.get());
  ASSIGN_OR_RETURN(records::LogSpace space, records::LogSpace::Open(&pages));
  ASSIGN_OR_RETURN(const records::RecordLog log, records::FindLog(&space, read.log));
  const uint64_t start = log.head().start.position, end = log.head().end.position;
  LogSight sight{.description = {.start = start, .end = end}};
  ASSIGN_OR_RETURN(const std::vector<records::Cursor> cursors, log.Cursors());
  for (const records::Cursor& cursor : cursors) {
    sight.description.cursors[cursor.name] = cursor.position;
  }
  const raw::PageMap engine(raw::Owner::kEngine, volume->geometry().page_bytes);
  ASSIGN_OR_RETURN(const records::PageRef edited, pages.Get(engine.ToPhysical(read.edited_page)));
  sight.cells = fault::CellsOf(edited->bytes);
  sight.batch.position = std::clamp(read.position, start, end);
  ASSIGN_OR_RETURN(records::RecordReader reader, log.ReadFrom(sight.batch.position));
  for (std::string record;
       reader.mark().position < end && sight.batch.records.size() < read.most_records;) {
    RETURN_IF_ERROR(reader.Next(&record));
    sight.batch.records.push_back(fault::DigestOfRecord(record));
    if (read.keeps_records) sight.records.push_back(record);
  }
  return sight;
}

}  // namespace sextant::simulation

// EditPlans: turns the page edits and record appends of a client's message into page writes.
//
// It keeps each client to its own pages. Internal to volume/.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <utility>

#include "common/page/edit_batch.h"
#include "compute-node/volume/batch_append.h"

namespace sextant::compute {

class EditPlans final : public MtrSeries {
 public:
  // `timeout`: of the mini-transactions that name none. `writer`: as in records::AppendRequest.
  EditPlans(WriterVolume* volume, uint64_t writer, std::shared_ptr<const page::EditBatch> batch,
            absl::Duration timeout)
      : volume_(*volume), writer_(writer), batch_(std::move(batch)), default_timeout_(timeout) {}

  size_t size() const override { return batch_->mtrs().size(); }
  absl::Duration TimeoutAt(size_t index) const override;
  absl::Status Check(size_t index) const override;
  MtrPlan Plan(size_t index, records::PageSource* pages) override;
  void PrefetchFrom(size_t index) override;

 private:
  // How many mini-transactions from `index` on are plain appends that continue each other.
  size_t CountJoined(size_t index) const;
  // False: it is a repetition, and its edits were applied the first time.
  absl::StatusOr<bool> PlanRecords(size_t index, records::PageSource* pages, MtrPlan* plan) const;
  absl::Status PlanEdits(const page::EditBatch::Mtr& mtr, records::PageSource* pages,
                         MtrPlan* plan) const;

  WriterVolume& volume_;
  const uint64_t writer_;
  const std::shared_ptr<const page::EditBatch> batch_;
  const absl::Duration default_timeout_;
  size_t prefetched_ = 0;  // of the batch's edits
};

// Starts to fetch the missing pages of `edits`, up to as many as the cache keeps for a while.
// Returns how many of the edits it has looked at.
size_t PrefetchEdits(WriterVolume* volume, std::span<const page::EditBatch::Edit> edits);

}  // namespace sextant::compute

// See branch_checker.h.
#include "tests/simulation/branches/branch_checker.h"

namespace sextant::simulation {

BranchChecker::BranchChecker(Sim* sim, uint64_t pages, uint32_t page_bytes)
    : sim_(*sim), history_(sim), zeros_(page_bytes, '\0') {
  for (uint64_t page = 0; page < pages; ++page) {
    if (!sim_.rng.OneIn(3)) parent_[PageNo(page)].assign(page_bytes, static_cast<char>('0' + page));
  }
}

// A listing has only a few pages, so that faults meet a copy under way.
absl::StatusOr<compute::ParentPages> BranchChecker::Answer(const compute::ParentRead& read) {
  if (is_released_) return absl::DataLossError("the parent has collected that commit");
  if (sim_.rng.OneIn(16)) return absl::UnavailableError("the parent has no writer");
  compute::ParentPages answer;
  for (const PageNo page : read.pages) {
    if (const auto found = parent_.find(page); found != parent_.end()) answer.pages.insert(*found);
  }
  if (!read.pages.empty()) return answer;
  auto next = parent_.lower_bound(read.first);
  for (uint64_t left = sim_.rng.Between(1, 4); left > 0 && next != parent_.end(); --left) {
    answer.pages.insert(*next++);
  }
  answer.next = next == parent_.end() ? PageNo(UINT64_MAX) : next->first;
  return answer;
}

void BranchChecker::Release() {
  is_released_ = true;
  for (const auto& [page, bytes] : parent_) {
    if (history_.PageAt(page, VolumeEpoch(UINT64_MAX), history_.highest_vdl()).lsn != Lsn())
      continue;
    return sim_.Violate("BR3", "the parent is released, and page ", page, " is not durable");
  }
}

const std::string& BranchChecker::BytesAt(PageNo page, VolumeEpoch epoch, Lsn read_point) const {
  if (const auto own = history_.PageAt(page, epoch, read_point); own.image != nullptr) {
    return *own.image;
  }
  const auto inherited = parent_.find(page);
  return inherited != parent_.end() ? inherited->second : zeros_;
}

void BranchChecker::Copies(VolumeEpoch epoch, const std::vector<compute::PageWrite>& writes) {
  for (const compute::PageWrite& write : writes) {
    if (write.after == BytesAt(write.page, epoch, Lsn(UINT64_MAX))) continue;
    return sim_.Violate("BR2", "the copy changes page ", write.page, " in epoch ", epoch);
  }
}

void BranchChecker::PageRead(ComputeNo /*compute*/, VolumeEpoch epoch, PageNo page, Lsn read_point,
                             const page::PageImage& image) {
  ++sim_.report.reads;
  const Lsn written = history_.PageAt(page, epoch, read_point).lsn;
  if (image.lsn == written && image.bytes == BytesAt(page, epoch, read_point)) return;
  sim_.Violate("BR1", "page ", page, " read at ", read_point, " in epoch ", epoch, " is as of LSN ",
               image.lsn, ", and must be ",
               written == Lsn() ? "the parent's" : Text("as of ", written));
}

}  // namespace sextant::simulation

// See new_rows.h.
#include "sql/changes/new_rows.h"

#include <algorithm>
#include <optional>

#include "common/base/status.h"

namespace sextant::changes {

void NewRows::Add(PageNumber page, uint32_t index) {
  if (runs_.empty() || runs_.back().page != page) runs_.push_back({size_, page, index});
  ++size_;
}

absl::StatusOr<Cell> NewRows::At(size_t row) {
  if (row < open_.first_row || row >= open_end_) RETURN_IF_ERROR(OpenRunOf(row));
  const auto index = static_cast<uint32_t>(open_.first_index + (row - open_.first_row));
  if (const std::optional<Cell> cell = node_.CellAt(index)) return *cell;
  return DamagedPage(open_.page, "a cell is malformed");
}

// The pages of a staged commit are not in its redo, so each could cost a round trip.
absl::Status NewRows::OpenRunOf(size_t row) {
  constexpr size_t kRunsAhead = 64;
  const auto next = std::ranges::upper_bound(runs_, row, {}, &Run::first_row);
  const size_t run = static_cast<size_t>(next - runs_.begin()) - 1;
  if (run >= prefetched_ && next != runs_.end()) {
    prefetched_ = std::min(run + kRunsAhead, runs_.size());
    std::vector<PageNo> pages;
    for (size_t i = run; i < prefetched_; ++i) {
      const PageNo page(runs_[i].page - 1);
      if (std::ranges::find(pages, page) == pages.end()) pages.push_back(page);
    }
    database_.Prefetch(pages);
  }
  ASSIGN_OR_RETURN(node_, database_.ReadNode(runs_[run].page));
  open_ = runs_[run];
  open_end_ = next != runs_.end() ? next->first_row : size_;
  return absl::OkStatus();
}

}  // namespace sextant::changes

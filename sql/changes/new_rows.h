// NewRows numbers the rows that a comparison has found in the newer tree, and reads them again.
// A staged commit can change a table of any size, so it keeps one entry for each page.
#pragma once

#include <cstdint>
#include <vector>

#include "sql/changes/btree.h"

namespace sextant::changes {

class NewRows {
 public:
  explicit NewRows(const Database& database) : database_(database) {}

  // All rows of a page are added, in the tree's order and before any is read.
  void Add(PageNumber page, uint32_t index);
  size_t size() const { return size_; }

  // The cell is valid until the next call.
  absl::StatusOr<Cell> At(size_t row);
  // Each page is prefetched only once in a pass, so that reads out of order do not multiply.
  void BeginPass() { prefetched_ = 0; }

 private:
  // These are consecutive cells of one page.
  struct Run {
    size_t first_row = 0;
    PageNumber page = 0;
    uint32_t first_index = 0;
  };

  absl::Status OpenRunOf(size_t row);

  const Database& database_;
  std::vector<Run> runs_;
  size_t size_ = 0;
  size_t prefetched_ = 0;  // This is an index into `runs_`.
  Run open_;
  size_t open_end_ = 0;  // This row is the first behind `open_`.
  Node node_;
};

}  // namespace sextant::changes

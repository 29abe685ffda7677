// Chooses the pages that a staged commit moves, by walking the b-trees of the new state.
//
// A changed page that the old state uses cannot be written before the switch, so it moves. That
// changes its parent, and so on up to a root. A page that does not move is written by the switch,
// which is always correct. So the walk ends as soon as few enough of them are left.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "compute-node/sql/space/page_set.h"
#include "compute-node/sql/staging/page_links.h"

namespace sextant::sql {

struct MoveQuestion {
  ReadBytesFunction read;  // the new state
  std::function<void(const std::vector<PageNo>&)> prefetch;
  const PageSet& changed;    // pages of b-trees and overflow pages
  const PageSet& free;       // in the new state
  const PageSet& stageable;  // leaves of the old state's free list
  std::optional<PageNo> pinned;
  uint64_t max_in_place;
};

struct PageMoves {
  PageSet moved;
  PageSet relinked;  // those, and the pages that link to them
  PageSet overflow;  // the overflow pages in `relinked`
};

// DATA_LOSS: a link is invalid, or changed pages belong to no b-tree.
absl::StatusOr<PageMoves> ChooseMoves(const MoveQuestion& question);

}  // namespace sextant::sql

// How a store on disk keeps Descriptor::confirmed_by of group 0's segment. Core.
//
// The format of a stored state has no place for it, so it stands in a state of its own: the remains
// of a segment of a group that no volume has. A release that did not know it may have written to
// the directory since, but what it says of a geometry stays true.
#pragma once

#include <vector>

#include "storage-node/store/segment_store.h"

namespace sextant::storage {

// What is to be stored beside `states`, as remains.
std::vector<SegmentState> ConfirmationsOf(const std::vector<SegmentState>& states);

// The states that were given to the store, from those that it holds.
std::vector<SegmentState> MergeConfirmations(std::vector<SegmentState> stored);

}  // namespace sextant::storage

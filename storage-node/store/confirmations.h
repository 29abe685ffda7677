// How a store on disk keeps Descriptor::confirmed_by of group 0's segment. Core.
//
// A stored state has no place for it, and a new field would keep the release before from opening
// the directory, which `sextant cluster upgrade --back` needs. So it stands in a state of its own:
// the remains of a segment of a group that no volume has. Older releases carry that along and never
// look at it. What it says of a geometry stays true whatever they write meanwhile.
#pragma once

#include <vector>

#include "storage-node/store/segment_store.h"

namespace sextant::storage {

// What is to be stored beside `states`, as remains.
std::vector<SegmentState> ConfirmationsOf(const std::vector<SegmentState>& states);

// The states that were given to the store, from those that it holds.
std::vector<SegmentState> MergeConfirmations(std::vector<SegmentState> stored);

}  // namespace sextant::storage

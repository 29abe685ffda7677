// See confirmations.h.
#include "storage-node/store/confirmations.h"

#include <algorithm>
#include <cstdint>

namespace sextant::storage {
namespace {

constexpr PgId kNoGroup{UINT32_MAX};

}  // namespace

std::vector<SegmentState> ConfirmationsOf(const std::vector<SegmentState>& states) {
  std::vector<SegmentState> confirmations;
  for (const SegmentState& state : states) {
    const volume::Descriptor& descriptor = state.descriptor;
    if (state.segment.pg != PgId(0) || descriptor.confirmed_by == VolumeEpoch()) continue;
    confirmations.push_back({.segment = {descriptor.volume, kNoGroup},
                             .is_dropped = true,
                             .descriptor = {descriptor.volume, descriptor.geometry},
                             .epoch = descriptor.confirmed_by});
  }
  return confirmations;
}

std::vector<SegmentState> MergeConfirmations(std::vector<SegmentState> stored) {
  for (SegmentState& state : stored) {
    if (state.segment.pg != PgId(0)) continue;
    const auto confirmation = std::ranges::find(stored, SegmentId{state.segment.volume, kNoGroup},
                                                &SegmentState::segment);
    if (confirmation == stored.end()) continue;
    if (confirmation->descriptor.geometry != state.descriptor.geometry) continue;
    state.descriptor.confirmed_by = confirmation->epoch;
  }
  std::erase_if(stored, [](const SegmentState& state) { return state.segment.pg == kNoGroup; });
  return stored;
}

}  // namespace sextant::storage

// Which peer a segment copies from. Core.
//
// RankMembers gives the order of preference, which follows from the membership alone. Sources
// departs from that order for a peer that fails or is slow.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/protocol/storage_messages.h"

namespace sextant::storage {

// The slots of the other members. Those of the segment's own zone come first, because traffic
// between zones is slower and is paid for, and the one that it replaces leads them. The two
// segments of a zone begin at different members of the other zones. Candidates come last, because
// they are probably incomplete.
std::vector<quorum::Slot> RankMembers(const protocol::SegmentStatus& status);

class Sources {
 public:
  // `peers` is in the order of preference, and not empty. With another list, all is forgotten.
  quorum::Slot Choose(const std::vector<quorum::Slot>& peers, Instant now);
  // One of these follows each choice. Successive failures go through all peers before one repeats.
  void Delivered(Instant now);
  void Failed(Instant now);

 private:
  struct Source {
    uint64_t failure = 0;  // the number of its last one, in the order of all; 0: it is forgiven
    Instant forgiven_at;
    absl::Duration rest;       // after its last failure
    absl::Duration mean_wait;  // for an answer, in the last whole sample
    absl::Duration waited;     // in the current sample
    int answers = 0;           // likewise
  };

  static bool IsBetter(const Source& source, const Source& preferred);

  std::vector<quorum::Slot> peers_;
  std::vector<Source> sources_;  // in the same order
  size_t chosen_ = 0;
  Instant chosen_at_;
  uint64_t failures_ = 0;
};

}  // namespace sextant::storage

// WriteBackWindow: which batches of a recovery may enter one node's stream. Core.
//
// A recovery sends the tails of all groups at once, and repeats whatever is unanswered. On a slow
// link the repeats would crowd out the rest, until the transport ends the stream. A batch that is
// kept out here is simply repeated later.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>

#include "common/base/ids.h"
#include "common/log/batch.h"
#include "common/log/lsn.h"

namespace sextant::compute {

class WriteBackWindow {
 public:
  // True: the batch is to be sent, and counts as in flight.
  bool Admit(const log::EncodedBatch& batch, uint64_t window_bytes) {
    const Sent sent{batch.header.pg, batch.header.epoch, batch.last_lsn, batch.bytes->size()};
    if (bytes_ >= window_bytes) return false;
    const bool is_busy = bytes_ > window_bytes / kPartForRepeats;
    if (is_busy && std::ranges::count(in_flight_, sent) > 0) return false;
    in_flight_.push_back(sent);
    bytes_ += sent.bytes;
    return true;
  }

  // The stream keeps its order, so all before the group's oldest batch has arrived too.
  void Answered(PgId pg) {
    const auto oldest = std::ranges::find(in_flight_, pg, &Sent::pg);
    if (oldest == in_flight_.end()) return;
    for (auto arrived = oldest - in_flight_.begin(); arrived >= 0; --arrived) {
      bytes_ -= in_flight_.front().bytes;
      in_flight_.pop_front();
    }
  }

 private:
  // On a stream that is nearly empty, a repeat is the quickest cure for a damaged batch.
  static constexpr uint64_t kPartForRepeats = 128;

  struct Sent {
    PgId pg;
    VolumeEpoch epoch;
    Lsn last;
    uint64_t bytes;
    bool operator==(const Sent&) const = default;
  };

  std::deque<Sent> in_flight_;
  uint64_t bytes_ = 0;
};

}  // namespace sextant::compute

// CopyWindow: how many requests for pages a copy keeps in flight. Core.
//
// Only a reply says where the next request begins. While successive replies cover equally many page
// numbers, later requests can be guessed. The window then grows for as long as answers take about
// the shortest time seen, and shrinks when they take longer, because that time is spent in a queue.
// A distant zone thus gets a full link, and a slow link or a busy source gets no backlog.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/time/time.h"

namespace sextant::storage {

class CopyWindow {
 public:
  static constexpr size_t kMostRequests = 32;

  // A reply has covered `span` page numbers, and came `took` after its request.
  void Answered(uint64_t span, absl::Duration took) {
    is_regular_ = std::exchange(span_, span) == span;
    shortest_ = std::min(shortest_, took);
    const bool has_queued = took > std::min(kQueued * shortest_, kLongestAnswer);
    requests_ = std::clamp<size_t>(has_queued ? requests_ - 1 : requests_ + 1, 1, kMostRequests);
  }

  size_t requests() const { return is_regular_ ? requests_ : 1; }
  // The distance between the first pages of two requests.
  uint64_t span() const { return span_; }

 private:
  static constexpr double kQueued = 2;  // times the shortest answer
  // Requests share the link, so more of them would come near the time limit of a call.
  static constexpr absl::Duration kLongestAnswer = absl::Seconds(4);

  uint64_t span_ = 0;
  bool is_regular_ = false;
  absl::Duration shortest_ = absl::InfiniteDuration();
  size_t requests_ = 1;
};

}  // namespace sextant::storage

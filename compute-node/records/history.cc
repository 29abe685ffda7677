// See history.h.
#include "compute-node/records/history.h"

#include <algorithm>
#include <cstring>

#include "common/base/status.h"

namespace sextant::records {
namespace {

constexpr size_t kRunsPerToken = 16;

uint64_t RunAddress(Extent home, uint64_t number) {
  return AddressOf(home) + kRunsOffset + number % kRuns * sizeof(Run);
}

}  // namespace

absl::StatusOr<History> History::Load(LogSpace* space, Extent home, const Head& head) {
  History history;
  history.last_run_ = head.last_run;
  history.end_ = head.end.position;
  for (uint64_t number = head.last_run - std::min(head.last_run, kRuns - 1);
       number <= head.last_run; ++number) {
    ASSIGN_OR_RETURN(history.runs_.emplace_back(), space->Load<Run>(RunAddress(home, number)));
  }
  return history;
}

absl::Status History::Continue(LogSpace* space, Extent home, uint64_t writer, Head* head) {
  // One writer can fill a log, delete it and fill the next one of that name, so a run names both.
  // An odd factor keeps different writers apart, and the token keeps the form that users have
  // stored.
  const uint64_t author = writer * (2 * head->id + 1);
  if (author == head->writer) return absl::OkStatus();
  head->writer = author;
  return space->Store(RunAddress(home, ++head->last_run), Run{author, head->end.position});
}

std::string History::TokenAt(uint64_t position) const {
  const auto later = std::ranges::lower_bound(runs_, position, {}, &Run::start);
  const size_t end = std::max<size_t>(later - runs_.begin(), 1);
  const size_t count = std::min(end, kRunsPerToken);
  return {reinterpret_cast<const char*>(&runs_[end - count]), count * sizeof(Run)};
}

// A log loses only its end, so all that precedes a common run is common too.
uint64_t History::CommonEnd(const std::vector<Run>& theirs) const {
  uint64_t their_end = UINT64_MAX;
  for (auto run = theirs.rbegin(); run != theirs.rend(); their_end = (run++)->start) {
    auto ours = std::ranges::find(runs_, *run);
    if (ours == runs_.end()) continue;
    return std::min(their_end, ++ours == runs_.end() ? end_ : ours->start);
  }
  // The runs before the ring cannot be compared any more.
  return theirs.back().start < runs_.front().start ? runs_.front().start : 0;
}

absl::StatusOr<std::optional<uint64_t>> History::FindDivergence(std::string_view token,
                                                                uint64_t position) const {
  if (token.empty()) return std::optional<uint64_t>();
  if (token.size() % sizeof(Run) != 0 || token.size() > kRunsPerToken * sizeof(Run)) {
    return absl::InvalidArgumentError(
        "the history is malformed: pass it unchanged, as a read has returned it");
  }
  std::vector<Run> theirs(token.size() / sizeof(Run));
  std::memcpy(theirs.data(), token.data(), token.size());
  const uint64_t common = CommonEnd(theirs);
  return common < position ? std::optional(common) : std::nullopt;
}

}  // namespace sextant::records

// See epoch_guard.h.
#include "compute-node/writer/epoch_guard.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"

namespace sextant::compute {

namespace {

// The share of a lease that is used: clocks run unlike.
constexpr double kUsed = 0.9;

}  // namespace

EpochGuard::EpochGuard(VolumeEpoch epoch, quorum::QuorumSets sets, uint64_t max_waits)
    : epoch_(epoch), max_waits_(max_waits), sets_(std::move(sets)) {}

void EpochGuard::SetSets(quorum::QuorumSets sets) {
  sets_ = std::move(sets);
  for (quorum::Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
    if (!sets_.AllSlots().Contains(slot)) leases_[slot] = Instant();
  }
  CountLeases();
  if (IsUnderWay()) Ask();
}

bool EpochGuard::HoldsLease(Instant now) {
  now_ = std::max(now_, now);
  if (now_ >= leased_until_) return false;
  if (leased_until_ - now_ < lease_ / 2 && !IsUnderWay()) Request();
  return true;
}

void EpochGuard::EndLease(quorum::Slot slot) {
  leases_[slot] = {};
  CountLeases();
}

void EpochGuard::CountLeases() {
  std::vector<std::pair<Instant, quorum::Slot>> longest_first;
  for (quorum::Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
    longest_first.emplace_back(leases_[slot], slot);
  }
  std::sort(longest_first.rbegin(), longest_first.rend());
  leased_until_ = Instant();
  quorum::SlotSet slots;
  for (const auto& [until, slot] : longest_first) {
    slots.Insert(slot);
    if (!sets_.IsReadQuorum(slots)) continue;
    leased_until_ = until;
    return;
  }
}

absl::Status EpochGuard::Park(WaitToken wait, Instant deadline) {
  if (size() >= max_waits_) {
    return absl::ResourceExhaustedError(
        Text(size(), " replies are waiting for confirmation that this node is the writer: retry"));
  }
  parked_.push_back({wait, deadline});
  earliest_ = std::min(earliest_, deadline);
  if (!IsUnderWay()) BeginRound();
  return absl::OkStatus();
}

uint64_t EpochGuard::Request() {
  is_next_requested_ = true;
  ++requests_;
  if (!IsUnderWay()) BeginRound();
  return requests_;
}

void EpochGuard::BeginRound() {
  asked_.swap(parked_);
  is_requested_ = std::exchange(is_next_requested_, false);
  requested_ = requests_;
  Ask();
}

void EpochGuard::BeginRoundIfWanted() {
  if (!IsUnderWay() && (!parked_.empty() || is_next_requested_)) BeginRound();
}

// A new number: answers to what was asked before are of no use.
void EpochGuard::Ask() {
  ++round_;
  asked_at_ = now_;
  answered_ = {};
  to_ask_ = sets_.AllSlots();
}

void EpochGuard::Answered(quorum::Slot slot, const protocol::EpochAnswer& answer,
                          std::vector<WaitRelease>* released) {
  if (answer.round != round_ || answer.epoch != epoch_) return;
  if (answer.lease > absl::ZeroDuration()) {
    lease_ = answer.lease;
    leases_[slot] = std::max(leases_[slot], asked_at_ + kUsed * answer.lease);
    CountLeases();
  }
  if (!IsUnderWay()) return;
  answered_.Insert(slot);
  if (!sets_.IsReadQuorum(answered_)) return;
  for (const Wait& wait : asked_) released->push_back({wait.token, absl::OkStatus()});
  asked_.clear();
  is_requested_ = false;
  proven_ = requested_;
  to_ask_ = {};
  BeginRoundIfWanted();
}

void EpochGuard::AskAgain(quorum::Slot slot) {
  if (IsUnderWay() && !answered_.Contains(slot) && sets_.AllSlots().Contains(slot)) {
    to_ask_.Insert(slot);
  }
}

void EpochGuard::Expire(Instant now, std::vector<WaitRelease>* released) {
  now_ = std::max(now_, now);
  if (now < earliest_) return;
  earliest_ = Instant::Max();
  const absl::Status late = absl::DeadlineExceededError(
      Text("could not confirm in time that this node is still the writer: ", quorum::kReadQuorum,
           " segments of protection group 0 must answer, ", answered_.size(),
           " have: retry when storage nodes are back"));
  for (std::vector<Wait>* waits : {&asked_, &parked_}) {
    std::erase_if(*waits, [&](const Wait& wait) {
      if (wait.deadline <= now) {
        released->push_back({wait.token, late});
        return true;
      }
      earliest_ = std::min(earliest_, wait.deadline);
      return false;
    });
  }
  BeginRoundIfWanted();
}

void EpochGuard::ReleaseAll(const absl::Status& status, std::vector<WaitRelease>* released) {
  for (std::vector<Wait>* waits : {&asked_, &parked_}) {
    for (const Wait& wait : *waits) released->push_back({wait.token, status});
    waits->clear();
  }
  is_requested_ = is_next_requested_ = false;
  to_ask_ = {};
}

quorum::SlotSet EpochGuard::TakeProbes() { return std::exchange(to_ask_, {}); }

}  // namespace sextant::compute

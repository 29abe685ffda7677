// See sources.h.
#include "storage-node/segment/sources.h"

#include <algorithm>

#include "common/base/check.h"

namespace sextant::storage {
namespace {

// A peer is judged after it has been waited for so long, so that one hiccup does not condemn it.
constexpr absl::Duration kSampleWait = absl::Seconds(1);
// With a longer wait for each answer, it is worth seeing whether another peer does better.
constexpr absl::Duration kSlowWait = absl::Milliseconds(50);
// A preferred peer that has failed is tried again after a rest, which doubles. The rest is also
// this many times as long as the failure took, so that timeouts cost little of the copy's time.
constexpr absl::Duration kFirstSourceRest = absl::Seconds(1), kLongestSourceRest = absl::Minutes(5);
constexpr int kRestsPerFailure = 20;

}  // namespace

std::vector<quorum::Slot> RankMembers(const protocol::SegmentStatus& status) {
  const volume::Membership& group = status.membership;
  if (status.slot >= group.members.size()) return {};
  const auto change = std::ranges::find(group.changes, status.slot, &volume::MemberChange::to);
  const quorum::Slot place = change != group.changes.end() ? change->from : status.slot;
  std::vector<quorum::Slot> near, far, candidates;
  size_t turn = status.segment.pg.value();
  for (const quorum::Slot slot : group.ActiveSlots()) {
    if (slot == status.slot) continue;
    if (!group.base.Contains(slot)) {
      candidates.push_back(slot);
    } else if (group.members[slot].zone != group.members[status.slot].zone) {
      far.push_back(slot);
    } else {
      near.insert(slot == place ? near.begin() : near.end(), slot);
      turn += slot < place ? 1 : 0;
    }
  }
  if (!far.empty())
    std::ranges::rotate(far, far.begin() + static_cast<ptrdiff_t>(turn % far.size()));
  near.insert(near.end(), far.begin(), far.end());
  near.insert(near.end(), candidates.begin(), candidates.end());
  return near;
}

// A peer that has not been measured counts as fast, so each gets its chance once.
bool Sources::IsBetter(const Source& source, const Source& preferred) {
  if (source.failure != preferred.failure) return source.failure < preferred.failure;
  return preferred.mean_wait > kSlowWait && 2 * source.mean_wait < preferred.mean_wait;
}

quorum::Slot Sources::Choose(const std::vector<quorum::Slot>& peers, Instant now) {
  SEXTANT_CHECK(!peers.empty());
  if (peers != peers_) {
    peers_ = peers;
    sources_.assign(peers.size(), {});
  }
  chosen_ = 0;
  for (size_t i = 1; i < sources_.size(); ++i) {
    if (IsBetter(sources_[i], sources_[chosen_])) chosen_ = i;
  }
  chosen_at_ = now;
  return peers_[chosen_];
}

void Sources::Delivered(Instant now) {
  Source& source = sources_[chosen_];
  source.forgiven_at = now;
  source.rest = absl::ZeroDuration();
  source.waited += now - chosen_at_;
  ++source.answers;
  if (source.waited >= kSampleWait) {
    source.mean_wait = source.waited / source.answers;
    source.waited = absl::ZeroDuration();
    source.answers = 0;
  }
  for (Source& each : sources_) {
    if (now >= each.forgiven_at) each.failure = 0;
  }
}

void Sources::Failed(Instant now) {
  Source& source = sources_[chosen_];
  source.failure = ++failures_;
  source.rest = std::clamp(std::max(2 * source.rest, kRestsPerFailure * (now - chosen_at_)),
                           kFirstSourceRest, kLongestSourceRest);
  source.forgiven_at = now + source.rest;
}

}  // namespace sextant::storage

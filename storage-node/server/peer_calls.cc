// See peer_calls.h.
#include "storage-node/server/peer_calls.h"

#include <spdlog/spdlog.h>

#include <algorithm>

#include "common/base/database.h"
#include "common/base/text.h"
#include "common/rpc/clock.h"
#include "common/rpc/logging.h"
#include "storage-node/segment/sources.h"

namespace sextant::storage {
namespace {

// Of a larger region, a segment asks so many nodes before it turns to its own peers again.
constexpr size_t kRemotePeersAtOnce = 16;

}  // namespace

void PeerCalls::Use(const PeerNodes& peers, const PeerNodes& remote_peers) {
  peers_.clear();
  remote_.clear();
  for (const auto& [name, peer] : peers) {
    if (name != own_name_) peers_[name].node = peer;
  }
  for (const auto& [name, peer] : remote_peers) {
    remote_.push_back(Text("remote ", name));
    peers_[remote_.back()].node = peer;
  }
}

std::vector<quorum::Slot> PeerCalls::PeersOf(const protocol::SegmentStatus& status,
                                             const PeerSearch& search) const {
  std::vector<quorum::Slot> slots;
  if (search.asks_remote) {
    // Each member of a new region begins at another node.
    const size_t count = std::min(remote_.size(), kRemotePeersAtOnce);
    for (size_t i = 0; i < count; ++i) {
      slots.push_back(static_cast<quorum::Slot>((status.slot + i) % count));
    }
    return slots;
  }
  slots = RankMembers(status);
  std::erase_if(slots,
                [&](quorum::Slot slot) { return !peers_.contains(NameOf(status, {}, slot)); });
  return slots;
}

std::string PeerCalls::NameOf(const protocol::SegmentStatus& status, const PeerSearch& search,
                              quorum::Slot peer) const {
  if (!search.asks_remote) return status.membership.members[peer].node;
  return remote_[(search.first_remote + peer) % remote_.size()];
}

// Near peers are asked first. Other regions have their turn when nobody here can help, for as long
// as they can. A volume lies on few of their nodes, so a search begins where the last one ended.
void PeerCalls::Helped(const protocol::SegmentStatus& status, PeerSearch* search, bool has_helped) {
  if (has_helped && search->asks_remote) helpful_remote_ = search->first_remote;
  search->in_vain = has_helped ? 0 : search->in_vain + 1;
  if (IsNamedVolume(status.segment.volume)) return;  // Other regions hold only main.
  if (remote_.empty() || search->in_vain < PeersOf(status, *search).size()) return;
  if (search->asks_remote && remote_.size() > kRemotePeersAtOnce) {
    search->first_remote = (search->first_remote + kRemotePeersAtOnce) % remote_.size();
  }
  search->asks_remote = !search->asks_remote;
  search->in_vain = 0;
}

absl::StatusOr<std::shared_ptr<PeerNode>> PeerCalls::BeginCall(const std::string& name) {
  const Peer& peer = peers_.at(name);
  if (rpc::SteadyNow() < peer.rests_until) {
    return absl::UnavailableError(Text("storage node ", name, " was unreachable a moment ago"));
  }
  counters_.requests.Add();
  return peer.node;
}

void PeerCalls::EndCall(const std::string& name, const absl::Status& outcome) {
  if (!outcome.ok()) counters_.failures.Add();
  Peer& peer = peers_.at(name);
  const bool was_out =
      std::exchange(peer.is_out, absl::IsUnavailable(outcome) || absl::IsDeadlineExceeded(outcome));
  if (peer.is_out) peer.rests_until = rpc::SteadyNow() + rest_;
  if (peer.is_out && !was_out) {
    // The error tells whether it is unreachable, or has answered that it cannot help now.
    spdlog::warn("peer unavailable, retrying{}",
                 rpc::Fields("node", own_name_, "peer", name, "error", outcome));
  } else if (was_out && !peer.is_out) {
    spdlog::info("peer is available again{}", rpc::Fields("node", own_name_, "peer", name));
  }
}

}  // namespace sextant::storage

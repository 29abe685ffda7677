// See binlog_peers.h.
#include "compute-node/server/binlog_peers.h"

#include <algorithm>
#include <random>
#include <utility>

#include "common/protocol/node_state.h"

namespace sextant::server {

uint64_t DrawId() {
  std::random_device device;
  return std::uniform_int_distribution<uint64_t>(1, INT64_MAX)(device);
}

BinlogPeers::BinlogPeers(const std::vector<ComputeNodeAddress>& nodes, const std::string& self) {
  for (const ComputeNodeAddress& node : nodes) {
    if (node.node == self) continue;
    peers_.push_back(
        {.address = node, .stub = v1::BinlogService::NewStub(poller_.ChannelTo(node.address))});
  }
}

template <typename Request>
std::vector<BinlogPeer> BinlogPeers::AskAll(
    const rpc::StatusQuery<Request, v1::BinlogStatus>& query) const {
  std::vector<std::string> addresses;
  for (const BinlogPeer& peer : peers_) addresses.push_back(peer.address.address);
  auto answers = poller_.PollAll(addresses, query);
  std::vector<BinlogPeer> peers = peers_;
  for (size_t i = 0; i < peers.size(); ++i) {
    peers[i].answer = answers[i].status.status();
    if (answers[i].status.ok()) peers[i].status = *std::move(answers[i].status);
  }
  return peers;
}

std::vector<BinlogPeer> BinlogPeers::Ask() const {
  return AskAll<v1::BinlogStatusRequest>({"/sextant.v1.BinlogService/GetStatus", {}, kPatience});
}

std::vector<BinlogPeer> BinlogPeers::AskPatiently() const {
  constexpr int kRounds = 5;
  const auto is_late = [](const BinlogPeer& peer) { return absl::IsDeadlineExceeded(peer.answer); };
  std::vector<BinlogPeer> answers = Ask();
  for (int round = 1; round < kRounds && std::ranges::any_of(answers, is_late); ++round) {
    answers = Ask();
  }
  return answers;
}

std::vector<BinlogPeer> BinlogPeers::AskToPledge(const binlog::Pledge& pledge,
                                                 absl::Duration timeout) const {
  v1::BinlogPledgeRequest request;
  request.set_tenure(pledge.tenure);
  request.set_candidate(pledge.candidate);
  return AskAll<v1::BinlogPledgeRequest>({"/sextant.v1.BinlogService/Pledge", request, timeout});
}

const BinlogPeer* BinlogPeers::FindSource(const std::vector<BinlogPeer>& peers, uint64_t tenure) {
  const BinlogPeer* best = nullptr;
  for (const BinlogPeer& peer : peers) {
    if (!peer.is_reachable() || ParseRole(peer.status.role()) != RoleKind::kBinlogSource) continue;
    if (peer.status.tenure() < tenure) continue;
    if (best == nullptr || peer.status.tenure() > best->status.tenure()) best = &peer;
  }
  return best;
}

uint64_t BinlogPeers::Highest(const std::vector<BinlogPeer>& peers,
                              uint64_t (v1::BinlogStatus::*field)() const) {
  uint64_t highest = 0;
  for (const BinlogPeer& peer : peers) {
    if (peer.is_reachable()) highest = std::max(highest, (peer.status.*field)());
  }
  return highest;
}

}  // namespace sextant::server

// PeerCalls: the storage nodes that a node can fetch from, in its own region and in others, and the
// calls to them. A peer that cannot be reached is left alone for a moment. Internal to server/.
//
// Thread-safety: the gossip thread only.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/base/status.h"
#include "common/protocol/storage_messages.h"
#include "storage-node/server/node_counters.h"
#include "storage-node/server/peer_node.h"

namespace sextant::storage {

// Where one segment looks for what it lacks.
struct PeerSearch {
  bool asks_remote = false;  // peers of other regions, and none of its own
  size_t in_vain = 0;        // of those, asked in a row
  size_t first_remote = 0;   // where those begin that are asked, among all remote ones
};

class PeerCalls {
 public:
  // `counters` outlives it.
  PeerCalls(std::string own_name, absl::Duration rest, GossipCounters* counters)
      : own_name_(std::move(own_name)), rest_(rest), counters_(*counters) {}

  void Use(const PeerNodes& peers, const PeerNodes& remote_peers);

  PeerSearch NewSearch() const { return {.first_remote = helpful_remote_}; }
  // The peers whose turn it is, the preferred ones first. Remote ones are numbered from 0.
  std::vector<quorum::Slot> PeersOf(const protocol::SegmentStatus& status,
                                    const PeerSearch& search = {}) const;
  std::string NameOf(const protocol::SegmentStatus& status, const PeerSearch& search,
                     quorum::Slot peer) const;
  void Helped(const protocol::SegmentStatus& status, PeerSearch* search, bool has_helped);
  bool has_remote() const { return !remote_.empty(); }

  template <typename Reply, typename Request>
  absl::StatusOr<Reply> Call(const std::string& name,
                             absl::StatusOr<Reply> (PeerNode::*method)(const Request&),
                             const Request& request) {
    ASSIGN_OR_RETURN(const std::shared_ptr<PeerNode> node, BeginCall(name));
    absl::StatusOr<Reply> reply = ((*node).*method)(request);
    EndCall(name, reply.status());
    return reply;
  }
  // The two halves of a call, for one that another thread makes. UNAVAILABLE: the peer rests.
  absl::StatusOr<std::shared_ptr<PeerNode>> BeginCall(const std::string& name);
  void EndCall(const std::string& name, const absl::Status& outcome);

 private:
  struct Peer {
    std::shared_ptr<PeerNode> node;
    bool is_out = false;
    Instant rests_until;
  };

  const std::string own_name_;
  const absl::Duration rest_;
  GossipCounters& counters_;
  std::map<std::string, Peer> peers_;
  std::vector<std::string> remote_;  // of peers_, those of other regions
  size_t helpful_remote_ = 0;        // PeerSearch::first_remote of the last answer from there
};

}  // namespace sextant::storage

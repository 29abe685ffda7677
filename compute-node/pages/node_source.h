// NodeSource: tells a running volume which storage nodes there are.
//
// The list only says where to look. Memberships on the segments decide which nodes count.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/volume/membership.h"
#include "compute-node/pages/storage_peer.h"

namespace sextant::compute {

// How often a volume closes the connections that it no longer needs.
inline constexpr absl::Duration kConnectionCheckInterval = absl::Seconds(1);

class NodeSource {
 public:
  struct NewNode {
    volume::Member member;
    std::unique_ptr<StoragePeer> peer;
  };
  struct Change {
    std::vector<NewNode> added;       // each name once in the life of the source
    std::vector<std::string> listed;  // the names of all nodes now
    // Of those, the ones that are said to have segments of the volume. Empty: any may.
    std::set<std::string> holders = {};
  };

  virtual ~NodeSource() = default;
  // Empty: nothing has changed since the last call. A volume calls it with every tick.
  virtual std::optional<Change> TakeChange() = 0;
};

}  // namespace sextant::compute

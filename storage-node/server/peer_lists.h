// Where a storage node finds its peers: in --peer and --remote-peer, or in the fleet file. The
// fleet file and the file of --config are reloaded when they change. Internal to server/.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/fleet/file_watch.h"
#include "storage-node/server/gossip_peers.h"
#include "storage-node/server/gossip_runner.h"

namespace sextant::storage {

struct PeerFlags {
  std::vector<std::string> peers, remote_peers;  // NAME=HOST:PORT
  std::string fleet_file, config_file;           // empty: none
};

struct PeerLists {
  PeerAddresses local, remote;
  bool operator==(const PeerLists&) const = default;
};

// INVALID_ARGUMENT: the flags or the fleet file cannot be used.
absl::StatusOr<PeerLists> ReadPeerLists(const PeerFlags& flags);

// Gives `gossip`, which outlives the watch, every change after `first`. Null: the peers are fixed.
std::unique_ptr<fleet::FileWatch> WatchPeerLists(const PeerFlags& flags, PeerLists first,
                                                 GossipRunner* gossip);

}  // namespace sextant::storage

// See peer_lists.h.
#include "storage-node/server/peer_lists.h"

#include <spdlog/spdlog.h>

#include <functional>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/fleet/config_lists.h"
#include "common/fleet/fleet_file.h"
#include "common/rpc/logging.h"
#include "common/rpc/revoked_callers.h"

namespace sextant::storage {
namespace {

using ParseLists = std::function<absl::StatusOr<PeerLists>(const std::string& text)>;

PeerLists PeersInFleet(const fleet::FleetFile& file) {
  PeerLists lists;
  for (const fleet::NodeLocation& node : file.storage_nodes) lists.local[node.name] = node.address;
  for (const fleet::RegionLocation& region : file.other_regions) {
    for (const fleet::NodeLocation& node : region.storage_nodes) {
      lists.remote[Text(region.name, "-", node.name)] = node.address;
    }
  }
  return lists;
}

absl::StatusOr<PeerLists> PeersInFlags(const std::vector<std::string>& peers,
                                       const std::vector<std::string>& remote_peers) {
  PeerLists lists;
  ASSIGN_OR_RETURN(lists.local, ParsePeers(peers, "--peer"));
  ASSIGN_OR_RETURN(lists.remote, ParsePeers(remote_peers, "--remote-peer"));
  return lists;
}

// Null: no list can change.
ParseLists ParserOf(const PeerFlags& flags) {
  if (!flags.fleet_file.empty()) {
    return [](const std::string& text) -> absl::StatusOr<PeerLists> {
      ASSIGN_OR_RETURN(const fleet::FleetFile file, fleet::ParseFleetFile(text));
      rpc::UseRevocations(file.revoked);
      return PeersInFleet(file);
    };
  }
  const fleet::ConfigLists config(flags.config_file,
                                  {{"peer", flags.peers}, {"remote-peer", flags.remote_peers}});
  if (!config.can_change()) return nullptr;
  return [config](const std::string& text) -> absl::StatusOr<PeerLists> {
    ASSIGN_OR_RETURN(fleet::ConfigLists::Lists lists, config.Parse(text));
    return PeersInFlags(lists["peer"], lists["remote-peer"]);
  };
}

}  // namespace

absl::StatusOr<PeerLists> ReadPeerLists(const PeerFlags& flags) {
  if (flags.fleet_file.empty()) return PeersInFlags(flags.peers, flags.remote_peers);
  if (!flags.peers.empty() || !flags.remote_peers.empty()) {
    return absl::InvalidArgumentError(
        "--fleet-file names the peers: leave --peer and --remote-peer out");
  }
  ASSIGN_OR_RETURN(const fleet::FleetFile file, fleet::ReadFleetFile(flags.fleet_file));
  rpc::UseRevocations(file.revoked);
  return PeersInFleet(file);
}

std::unique_ptr<fleet::FileWatch> WatchPeerLists(const PeerFlags& flags, PeerLists first,
                                                 GossipRunner* gossip) {
  ParseLists parse = ParserOf(flags);
  if (parse == nullptr) return nullptr;
  auto use = [parse = std::move(parse), in_use = std::move(first),
              gossip](const std::string& text) mutable -> absl::Status {
    ASSIGN_OR_RETURN(const PeerLists lists, parse(text));
    if (std::exchange(in_use, lists) == lists) return absl::OkStatus();
    gossip->SetPeers(GrpcPeers(lists.local), GrpcPeers(lists.remote));
    spdlog::info("the list of peers has changed{}",
                 rpc::Fields("peers", lists.local.size(), "remote_peers", lists.remote.size()));
    return absl::OkStatus();
  };
  auto watch = std::make_unique<fleet::FileWatch>(
      flags.fleet_file.empty() ? flags.config_file : flags.fleet_file, std::move(use));
  watch->Start();
  return watch;
}

}  // namespace sextant::storage

// NodeDirectory: the nodes of the cluster, as this process knows them now. Every part that calls
// another node looks its address up here.
//
// It holds what the lists or the fleet file say, and the compute nodes that have announced
// themselves (announcer.h). Thread-safety: all methods from any thread.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/base/instant.h"
#include "compute-node/server/cluster_nodes.h"

namespace sextant::server {

class NodeDirectory {
 public:
  // A snapshot never changes, and Get returns the same pointer until the nodes do.
  using Snapshot = std::shared_ptr<const ClusterNodes>;

  // `self`: the name of this compute node.
  NodeDirectory(std::string self, ClusterNodes listed);

  Snapshot Get() const;
  std::vector<ComputeNodeAddress> OtherComputeNodes() const;
  // This node as others reach it: at its listed address, or else at `bound`.
  ComputeNodeAddress Self(const std::string& bound) const;

  // Returns whether the lists have changed.
  bool SetListed(ClusterNodes listed);
  // Adds a compute node until `expiry`. False: it is listed, and the list counts.
  bool NoteAnnounced(const ComputeNodeAddress& node, Instant expiry);
  void ExpireAnnounced(Instant now);

 private:
  struct Announced {
    std::string address;
    Instant expiry;
  };
  void Publish();  // with the mutex

  const std::string self_;
  mutable std::mutex mutex_;  // of what follows
  ClusterNodes listed_;
  std::map<std::string, Announced> announced_;  // by name
  Snapshot snapshot_;
};

}  // namespace sextant::server

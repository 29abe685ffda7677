// Where the nodes of a local cluster listen: on a loopback address that is the cluster's alone.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/host_port.h"
#include "local-cluster/cluster_state.h"

namespace sextant::cli {

// `count` addresses "HOST:PORT" for one cluster. All of 127.0.0.0/8 is this machine; HOST is drawn
// by chance from the sixteen million addresses there. Outgoing connections come from 127.0.0.1, and
// programs that look for a free port look there, so a node's port stays its own while the node is
// down. The one rival left is a program that listens on that port of *all* addresses: ports that
// have one are passed over, and those that the kernel gives away by itself (32768 and above) too.
absl::StatusOr<std::vector<std::string>> PickAddresses(size_t count);
// Likewise the first of `count` consecutive ports.
absl::StatusOr<HostPort> PickPortRange(int count);

// Gives every node of `state` new ones, and its edge.
absl::Status GiveAddresses(ClusterState* state);
// The compute nodes alone get new ones for the clients of libSQL and MySQL.
absl::Status AssignListeners(ClusterState* state);
// The edge alone gets new ones.
absl::Status GiveEdgeAddresses(NodeState* edge);

// Whether a server could listen at `address` now.
bool CanListen(const std::string& address);

}  // namespace sextant::cli

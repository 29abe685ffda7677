// The ports of a machine, as distances from that of its agent. Each gRPC port is followed by the
// port of the metrics, and that of a compute node also by those for HTTP and for MySQL.
#pragma once

namespace sextant::fleet {

inline constexpr int kPortsOfMachine = 1000;
inline constexpr int kNamePort = 2;  // NameService has no metrics.
inline constexpr int kEdgePort = 10;
inline constexpr int kMaxStorageNodes = 26;  // NAME-a to NAME-z
inline constexpr int kComputeSlots = 200;

constexpr int StoragePort(int index) { return 100 + 2 * index; }
constexpr int ComputePort(int slot) { return 200 + 4 * slot; }

static_assert(StoragePort(kMaxStorageNodes) <= ComputePort(0));
static_assert(ComputePort(kComputeSlots) <= kPortsOfMachine);

}  // namespace sextant::fleet

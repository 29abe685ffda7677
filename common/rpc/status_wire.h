// Reads a compute node's status message.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/protocol/node_state.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::rpc {

inline constexpr uint32_t kAllPgs = UINT32_MAX;  // as a value of max_pgs

inline std::optional<RoleKind> RoleOf(const v1::ComputeStatus& status) {
  return ParseRole(status.role());
}
inline std::optional<NodePhase> PhaseOf(const v1::ComputeStatus& status) {
  return ParsePhase(status.phase());
}
inline std::optional<MemberState> StateOf(const v1::MemberProgress& member) {
  return ParseMemberState(member.state());
}

// Only a node that leads is ever open: a writer, a mirror or a binlog source. It may be blocked.
inline bool IsOpen(const v1::ComputeStatus& status) {
  return PhaseOf(status) == NodePhase::kOpen || PhaseOf(status) == NodePhase::kBlocked;
}
// The verdict of an open node on itself (Writer::CanCommit).
absl::Status CanCommit(const v1::ComputeStatus& status);
inline bool IsOpenAs(const v1::ComputeStatus& status, RoleKind role) {
  return RoleOf(status) == role && IsOpen(status);
}
inline bool HasOpenVolume(const v1::ComputeStatus& status) {
  return IsVolumeOwnerRole(RoleOf(status)) && IsOpen(status);
}

// The names of the nodes that connections to `address` may reach, given that one has answered with
// `status` there. Empty if it is that node's own address, or if the node knows of no others: only
// then is it neither a balancer's nor a forwarded port.
std::vector<std::string> NodesBehind(const std::string& address, const v1::ComputeStatus& status);

// Why the node withheld its status from this caller, or that its release is too old; otherwise OK.
// A withheld status holds only what a client needs to find the writer.
absl::Status RefusalIn(const v1::ComputeStatus& status);

}  // namespace sextant::rpc

// See health.h.
#include "compute-node/server/health.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/quorum/quorum.h"
#include "common/rpc/status_wire.h"

namespace sextant::server {
namespace {

absl::Status UnfitFor(const char* wanted, const v1::ComputeStatus& status) {
  return absl::UnavailableError(Text("this node is not ", wanted, ": its role is ", status.role(),
                                     ", and its state is ", status.phase()));
}

}  // namespace

absl::Status CheckIsWriter(const v1::ComputeStatus& status) {
  const bool leads =
      rpc::IsOpenAs(status, RoleKind::kWriter) || rpc::IsOpenAs(status, RoleKind::kBinlogSource);
  if (!leads || status.replaced_by() != 0) return UnfitFor("the open writer", status);
  for (const v1::PgProgress& group : status.pgs()) {
    const auto streaming = std::ranges::count_if(group.members(), [&group](const auto& member) {
      // A candidate makes up for nobody, because the old members need a quorum of their own.
      return ParseMemberState(member.state()) == MemberState::kStreaming &&
             std::ranges::count(group.changes(), member.node(), &v1::ChangeProgress::to) == 0;
    });
    if (streaming >= quorum::kWriteQuorum) continue;
    return absl::UnavailableError(Text("this node is the writer, but only ", streaming,
                                       " segments take redo, and a commit needs ",
                                       quorum::kWriteQuorum));
  }
  // The status may not list the blocked group.
  if (status.has_blocked_pg()) {
    return absl::UnavailableError(
        Text("this node is the writer, but too many segments of protection group ",
             status.blocked_pg().pg(), " are down or stalled"));
  }
  return absl::OkStatus();
}

absl::Status CheckIsReader(const v1::ComputeStatus& status) {
  if (status.is_read_only()) return absl::UnavailableError("this node is a read-only reader");
  if (rpc::IsOpenAs(status, RoleKind::kMirror)) {
    if (status.mirror().trouble().empty()) return absl::OkStatus();
    return absl::UnavailableError("this node is a mirror that does not receive the log");
  }
  const bool follows = rpc::PhaseOf(status) == NodePhase::kFollowing;
  return follows ? absl::OkStatus() : UnfitFor("a reader that receives the log", status);
}

}  // namespace sextant::server

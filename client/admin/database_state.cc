// See database_state.h.
#include "client/admin/database_state.h"

#include <algorithm>

#include "client/admin/member_health.h"
#include "common/rpc/status_wire.h"

namespace sextant::admin {
namespace {

bool HasMemberOut(const v1::ComputeStatus& writer) {
  return std::ranges::any_of(writer.pgs(), [](const v1::PgProgress& pg) {
    return std::ranges::any_of(pg.members(), [&pg](const v1::MemberProgress& member) {
      return rpc::StateOf(member) != MemberState::kStreaming && !IsArriving(pg, member);
    });
  });
}

}  // namespace

DatabaseState StateOfDatabase(const std::vector<ComputeNodeAnswer>& answers) {
  const ComputeNodeAnswer& best = answers[FindWriter(answers)];
  if (!best.status.ok()) return {"unknown"};
  if (IsFollowerRole(rpc::RoleOf(*best.status)) || !rpc::IsOpen(*best.status)) return {"no-writer"};
  return {HasMemberOut(*best.status) ? "degraded" : "open", &best};
}

}  // namespace sextant::admin

// See status_checks.h.
#include "fault/operations/status_checks.h"

#include <algorithm>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "local-cluster/security.h"

namespace sextant::fault {
namespace {

absl::Status CheckMembers(const Deployment& deployment, const std::string& region,
                          const v1::ComputeStatus& leader, bool is_idle) {
  for (const v1::PgProgress& pg : leader.pgs()) {
    if (!pg.is_in_effect() || pg.changes_size() > 0) {
      return absl::UnavailableError(Text(region, ": pg ", pg.pg(), " is changing its members"));
    }
    for (const v1::MemberProgress& member : pg.members()) {
      const bool is_down = deployment.IsDown(region, member.node());
      const bool is_current = rpc::StateOf(member) == MemberState::kStreaming &&
                              (!is_idle || member.scl() >= pg.last_lsn());
      if (is_current != is_down) continue;
      return absl::UnavailableError(Text(region, ": pg ", pg.pg(), " on ", member.node(),
                                         is_down ? ", which is down," : "", " is reported as ",
                                         member.state(), ", SCL ", member.scl()));
    }
  }
  return absl::OkStatus();
}

// Every member that runs has the log that the leader has reported of it.
absl::Status CheckSegments(const Deployment& deployment, const std::string& region,
                           const v1::ComputeStatus& leader) {
  const auto is_running = [&](const cli::NodeState& node) {
    return !node.is_compute() && !deployment.IsDown(region, node.name);
  };
  Words addresses;
  for (const std::string& node : deployment.Nodes(region, is_running)) {
    addresses.push_back(deployment.EndpointOf(region, node));
  }
  std::vector<absl::StatusOr<v1::NodeStatus>> nodes;
  RETURN_IF_ERROR(deployment.Await([&]() -> absl::Status {
    nodes = admin::AskStorageNodesOf(deployment.state(region).volume(), addresses,
                                     deployment.timeout() / 4);
    for (const auto& node : nodes) RETURN_IF_ERROR(node.status());
    return absl::OkStatus();
  }));
  const auto has = [&](const v1::PgProgress& pg, const v1::MemberProgress& member) {
    return std::ranges::any_of(nodes, [&](const absl::StatusOr<v1::NodeStatus>& node) {
      return node->node() == member.node() &&
             std::ranges::any_of(node->segments(), [&](const v1::SegmentStatus& segment) {
               return segment.segment().pg() == pg.pg() && segment.scl() >= member.scl();
             });
    });
  };
  for (const v1::PgProgress& pg : leader.pgs()) {
    for (const v1::MemberProgress& member : pg.members()) {
      if (deployment.IsDown(region, member.node()) || has(pg, member)) continue;
      return absl::InternalError(Text(region, " reports SCL ", member.scl(), " of pg ", pg.pg(),
                                      " on ", member.node(), ", which does not have it"));
    }
  }
  return absl::OkStatus();
}

bool HaveSameMembers(const v1::ComputeStatus& before, const v1::ComputeStatus& after) {
  return std::ranges::equal(before.pgs(), after.pgs(), {}, &v1::PgProgress::membership,
                            &v1::PgProgress::membership);
}

absl::Status AwaitHealthOf(Deployment* deployment, const std::string& region, uint64_t vdl,
                           bool is_idle) {
  absl::Status stored;
  RETURN_IF_ERROR(deployment->Await([&]() -> absl::Status {
    ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment->Leader(region));
    if (leader.vdl() < vdl || !leader.mirror().trouble().empty()) {
      return absl::UnavailableError(
          Text(region, " has VDL ", leader.vdl(), " of ", vdl, " ", leader.mirror().trouble()));
    }
    RETURN_IF_ERROR(CheckMembers(*deployment, region, leader, is_idle));
    stored = CheckSegments(*deployment, region, leader);
    if (stored.ok() || !deployment->plan().has_agents()) return absl::OkStatus();
    // The controller may have moved the segment since the leader answered.
    ASSIGN_OR_RETURN(const v1::ComputeStatus later, deployment->Leader(region));
    return HaveSameMembers(leader, later) ? absl::OkStatus() : stored;
  }));
  return stored;
}

}  // namespace

absl::Status AwaitTrueHealth(Deployment* deployment, bool is_idle) {
  ASSIGN_OR_RETURN(const v1::ComputeStatus writer, deployment->AwaitLeader(deployment->primary()));
  for (const std::string& region : deployment->regions()) {
    for (const std::string& volume : deployment->AllVolumesOf(region)) {
      RETURN_IF_ERROR(
          AwaitHealthOf(deployment, volume, volume == region ? writer.vdl() : 0, is_idle));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckOneWriter(Deployment* deployment) {
  if (!deployment->plan().has_regions) return absl::OkStatus();
  const std::string region = deployment->secondary();
  for (const auto& node : admin::AskComputeNodes(deployment->state(region).ComputeAddresses())) {
    if (!node.ok() || !rpc::IsOpenAs(*node, RoleKind::kWriter)) continue;
    return absl::InternalError(
        Text(region, "/", node->node(), " writes, though ", deployment->primary(), " does"));
  }
  return absl::OkStatus();
}

absl::Status ReadAs(Deployment* deployment, const std::string& region, const std::string& login) {
  ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment->AwaitLeader(region));
  Words read = {"sql",
                "--endpoints",
                deployment->EndpointOf(region, leader.node()),
                "--reads-from",
                "any",
                "-e",
                "SELECT count(*) FROM bank"};
  if (deployment->plan().protection == Protection::kTls) {
    read.insert(read.end(), {"--tls-ca", cli::AuthorityPath(region)});
  }
  return deployment->sextant()
      .Output(read, {"SEXTANT_LOGIN_FILE=", "SEXTANT_LOGIN=" + login})
      .status();
}

absl::Status CheckStrangersAreRefused(Deployment* deployment) {
  if (deployment->plan().protection == Protection::kNone) return absl::OkStatus();
  for (const std::string& region : deployment->regions()) {
    const absl::Status read = ReadAs(deployment, region, "");
    if (read.ok()) return absl::InternalError(Text(region, " answers a client without a login"));
    if (!absl::IsAborted(read)) return read;
  }
  return absl::OkStatus();
}

}  // namespace sextant::fault

// See node_operations.h.
#include "fault/operations/node_operations.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "fault/cluster/inflict.h"
#include "fault/load/clock.h"
#include "fault/scenario/draw.h"

namespace sextant::fault {
namespace {

// The nodes that are members of any protection group, by zone.
std::map<std::string, Words> MembersByZone(const v1::ComputeStatus& leader) {
  std::map<std::string, Words> zones;
  for (const v1::PgProgress& pg : leader.pgs()) {
    for (const v1::MemberProgress& member : pg.members()) {
      Words& nodes = zones[member.zone()];
      if (std::ranges::count(nodes, member.node()) == 0) nodes.push_back(member.node());
    }
  }
  return zones;
}

Words Zones() { return {"az1", "az2", "az3"}; }

}  // namespace

Words NodeOperations::AllNodes(const std::string& region) const {
  return deployment_.Nodes(region, [](const cli::NodeState&) { return true; });
}

Words NodeOperations::ComputeNodes(const std::string& region) const {
  return deployment_.Nodes(region, &cli::NodeState::is_compute);
}

absl::Status NodeOperations::AwaitCommits() {
  constexpr int64_t kCommits = 20;  // more than can have been under way
  const int64_t wanted = load_.commits() + kCommits;
  return deployment_.Await([&] {
    return load_.commits() >= wanted ? absl::OkStatus()
                                     : absl::UnavailableError("the clients do not commit");
  });
}

absl::Status NodeOperations::KillLeader(const std::string& region) {
  ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.AwaitLeader(region));
  RETURN_IF_ERROR(backups_.MarkPoint());
  RETURN_IF_ERROR(deployment_.Kill(region, {leader.node()}));
  RETURN_IF_ERROR(deployment_.AwaitLeader(region).status());
  RETURN_IF_ERROR(AwaitCommits());
  return deployment_.Start(region, {leader.node()});
}

absl::Status NodeOperations::KillReader(const std::string& region) {
  ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.AwaitLeader(region));
  Words readers = ComputeNodes(region);
  std::erase(readers, leader.node());
  RETURN_IF_ERROR(deployment_.Kill(region, readers));
  RETURN_IF_ERROR(AwaitCommits());
  return deployment_.Start(region, readers);
}

absl::Status NodeOperations::RestartAll(Prng* prng) {
  CommandLine& sextant = deployment_.sextant();
  RETURN_IF_ERROR(backups_.MarkPoint());
  if (prng->OneIn(2)) {
    RETURN_IF_ERROR(sextant.Run({"cluster", "down", "--dir", deployment_.root()}));
  } else {
    for (const std::string& region : deployment_.regions()) {
      RETURN_IF_ERROR(sextant.Run({"cluster", "kill", "all", "--dir", region}));
    }
  }
  return sextant.Run({"cluster", "up", "--dir", deployment_.root()});
}

absl::Status NodeOperations::KillZone(const std::string& region, Prng* prng) {
  const std::string zone = PickOf(Zones(), prng);
  zone_region_ = region;
  zone_nodes_ = deployment_.Nodes(region, [&](const auto& node) { return node.zone == zone; });
  return deployment_.Kill(region, zone_nodes_);
}

// A group that was added while the zone was down has no segments there, and a later writer counts
// those members as lost.
absl::Status NodeOperations::StartZone() {
  RETURN_IF_ERROR(deployment_.Start(zone_region_, zone_nodes_));
  for (const std::string& volume : deployment_.VolumesOf(zone_region_)) {
    for (const std::string& node : zone_nodes_) RETURN_IF_ERROR(ReplaceLostSegments(volume, node));
  }
  return absl::OkStatus();
}

absl::Status NodeOperations::CutOff(const std::string& zone, const Words& servers) {
  const std::string region = deployment_.primary();
  deployment_.sextant().Note(Text(zone, " is cut off"));
  RETURN_IF_ERROR(
      deployment_.SetLinksOf(region, servers, *LinkFaultOf({.fault = Fault::kPartition})));
  // A writer in the zone still reaches the members there, so this also waits for its successor.
  for (const std::string& shard : deployment_.ShardsOf(region)) {
    RETURN_IF_ERROR(deployment_.Await([&]() -> absl::Status {
      ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.Leader(shard));
      for (const v1::MemberProgress& member : leader.pgs(0).members()) {
        if (member.zone() != zone || rpc::StateOf(member) != MemberState::kStreaming) continue;
        return absl::UnavailableError(Text(shard, ": ", member.node(), " is cut off, but streams"));
      }
      return absl::OkStatus();
    }));
  }
  RETURN_IF_ERROR(AwaitCommits());
  return deployment_.SetLinksOf(region, servers, {});
}

absl::Status NodeOperations::CutOffZone(Prng* prng) {
  const std::string zone = PickOf(Zones(), prng);
  return CutOff(zone, deployment_.Nodes(deployment_.primary(),
                                        [&](const auto& node) { return node.zone == zone; }));
}

absl::Status NodeOperations::ReplaceInPlace(const std::string& region, uint32_t pg,
                                            const std::string& node) {
  return deployment_.sextant().Run(deployment_.On(
      region, {"segment", "replace", "--wait", "--pg", Text(pg), "--from", node, "--to", node}));
}

absl::Status NodeOperations::ReplaceLostSegments(const std::string& region,
                                                 const std::string& node) {
  return deployment_.Await([&]() -> absl::Status {
    ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.Leader(region));
    for (const v1::PgProgress& pg : leader.pgs()) {
      const auto member = std::ranges::find(pg.members(), node, &v1::MemberProgress::node);
      if (member == pg.members().end() || rpc::StateOf(*member) == MemberState::kStreaming)
        continue;
      if (rpc::StateOf(*member) != MemberState::kLost) {
        return absl::UnavailableError(
            Text(region, ": pg ", pg.pg(), " on ", node, " is ", member->state()));
      }
      RETURN_IF_ERROR(ReplaceInPlace(region, pg.pg(), node));
    }
    return absl::OkStatus();
  });
}

absl::Status NodeOperations::LoseDisk(const std::string& region, Prng* prng) {
  ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.AwaitLeader(region));
  const std::string node = PickOf(MembersByZone(leader)[PickOf(Zones(), prng)], prng);
  RETURN_IF_ERROR(deployment_.Kill(region, {node}));
  RETURN_IF_ERROR(deployment_.Wipe(region, {node}));
  RETURN_IF_ERROR(AwaitCommits());
  RETURN_IF_ERROR(deployment_.Start(region, {node}));
  for (const std::string& volume : deployment_.VolumesOf(region)) {
    ASSIGN_OR_RETURN(const v1::ComputeStatus its_leader, deployment_.AwaitLeader(volume));
    for (const v1::PgProgress& pg : its_leader.pgs()) {
      if (std::ranges::count(pg.members(), node, &v1::MemberProgress::node) == 0) continue;
      RETURN_IF_ERROR(ReplaceInPlace(volume, pg.pg(), node));
    }
  }
  return absl::OkStatus();
}

absl::Status NodeOperations::ReplaceSegment(const std::string& region, Prng* prng) {
  ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.AwaitLeader(region));
  // Group 0 holds the database.
  const v1::PgProgress& pg =
      leader.pgs(prng->OneIn(3) ? static_cast<int>(prng->Below(leader.pgs().size())) : 0);
  const auto in_az1 = [&](bool is_member) {
    return deployment_.Nodes(region, [&](const cli::NodeState& node) {
      return node.zone == "az1" && (std::ranges::count(pg.members(), node.name,
                                                       &v1::MemberProgress::node) > 0) == is_member;
    });
  };
  return deployment_.sextant().Run({"segment", "replace", "--wait", "--pg", Text(pg.pg()), "--from",
                                    PickOf(in_az1(true), prng), "--to", in_az1(false).front(),
                                    "--dir", region});
}

absl::Status NodeOperations::Repair(Prng* prng) {
  const std::string region = deployment_.primary();
  ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.AwaitLeader(region));
  std::map<std::string, Words> members = MembersByZone(leader);
  // Only az1 has a spare, so elsewhere all volumes have the same members.
  const Words zones =
      PickSome(deployment_.VolumesOf(region).size() > 1 ? Words{"az2", "az3"} : Zones(), 2, prng);
  Words lost = members[zones[0]];
  lost.push_back(PickOf(members[zones[1]], prng));
  const Nanos before = MonotonicNow();
  RETURN_IF_ERROR(deployment_.Kill(region, lost));
  RETURN_IF_ERROR(deployment_.Wipe(region, lost));
  if (prng->OneIn(2)) {
    RETURN_IF_ERROR(deployment_.Kill(region, ComputeNodes(region)));
    RETURN_IF_ERROR(deployment_.Start(region, ComputeNodes(region)));
  }
  // An export of shards needs their writers.
  const std::string file = deployment_.plan().has_shards() ? "" : copies_.NewFile();
  if (!file.empty())
    RETURN_IF_ERROR(deployment_.sextant().Run({"volume", "export", file, "--dir", region}));
  RETURN_IF_ERROR(deployment_.Start(region, lost));
  for (const std::string& volume : deployment_.VolumesOf(region)) {
    RETURN_IF_ERROR(deployment_.sextant().Run(
        {"volume", "repair", "--lost", absl::StrJoin(lost, ","), "--dir", volume}));
  }
  if (file.empty()) return absl::OkStatus();
  return copies_.Add(file, {.name = "an export from three copies", .complete_at = before});
}

absl::Status NodeOperations::CopyFolder() {
  namespace fs = std::filesystem;
  CommandLine& sextant = deployment_.sextant();
  const std::string original = deployment_.root();
  RETURN_IF_ERROR(sextant.Run({"cluster", "down", "--dir", original}));
  std::error_code error;
  fs::copy(deployment_.Path(original), deployment_.Path(kStaging), fs::copy_options::recursive,
           error);
  if (error) return absl::UnavailableError(Text("cannot copy the cluster: ", error.message()));
  RETURN_IF_ERROR(sextant.Run({"cluster", "up", "--dir", kStaging}));
  // No client of the load appends this, so it shows in any restore that has it.
  RETURN_IF_ERROR(sextant.Run({"sql", "--dir", kStaging, "-e", "UPDATE lists SET v = v || '0,'"}));
  RETURN_IF_ERROR(sextant.Run({"cluster", "down", "--dir", kStaging}));
  RETURN_IF_ERROR(sextant.Run({"cluster", "up", "--dir", original}));
  return backups_.is_archiving() ? backups_.RestoreNewest() : absl::OkStatus();
}

absl::Status NodeOperations::PromoteRegion() {
  const std::string next = deployment_.secondary();
  RETURN_IF_ERROR(backups_.MarkPoint());
  RETURN_IF_ERROR(deployment_.sextant().Run(
      {"region", "promote", RegionName(next), "--dir", deployment_.root()}));
  deployment_.SetPrimary(next);
  return absl::OkStatus();
}

absl::Status NodeOperations::ForceRegion(Prng* prng) {
  CommandLine& sextant = deployment_.sextant();
  const std::string lost = deployment_.primary(), next = deployment_.secondary();
  // The secondary falls behind, and the archive gets commits that it will never have.
  RETURN_IF_ERROR(deployment_.Kill(next, ComputeNodes(next)));
  RETURN_IF_ERROR(AwaitCommits());
  if (backups_.is_archiving() && !prng->OneIn(4))
    RETURN_IF_ERROR(backups_.AwaitArchived().status());
  const Nanos lost_at = MonotonicNow();
  RETURN_IF_ERROR(deployment_.Kill(lost, AllNodes(lost)));
  RETURN_IF_ERROR(deployment_.Start(next, ComputeNodes(next)));
  RETURN_IF_ERROR(deployment_.AwaitLeader(next).status());
  ASSIGN_OR_RETURN(const nlohmann::json promoted,
                   sextant.Json({"region", "promote", RegionName(next), "--force", "--dir",
                                 deployment_.root()}));
  const Lsn kept(promoted.value("vdl", uint64_t{0}));
  deployment_.SetPrimary(next);
  load_.BeginHistory({.nodes = deployment_.state(lost).ComputeAddresses(), .kept = kept});
  backups_.ForgetPointsAbove(kept);
  const Nanos history_began = std::exchange(history_began_, MonotonicNow());
  RETURN_IF_ERROR(AwaitCommits());

  RETURN_IF_ERROR(deployment_.Start(lost, AllNodes(lost)));
  RETURN_IF_ERROR(deployment_.Await([&] {
    const auto nodes = admin::AskComputeNodes(deployment_.state(lost).ComputeAddresses());
    const bool knows = std::ranges::any_of(
        nodes, [](const auto& node) { return node.ok() && node->replaced_by() != 0; });
    return knows ? absl::OkStatus()
                 : absl::UnavailableError(Text(lost, " does not report that it is replaced"));
  }));
  const std::string file = copies_.NewFile();
  RETURN_IF_ERROR(sextant.Run(
      {"region", "rejoin", RegionName(lost), "--export", file, "--dir", deployment_.root()}));
  RETURN_IF_ERROR(copies_.AddSaved(file, history_began, lost_at));
  return backups_.is_archiving() ? backups_.RestoreNewest() : absl::OkStatus();
}

}  // namespace sextant::fault

// CanCommit: the state in which a plan has left the cluster, and whether it allows commits.
#include <algorithm>
#include <string>
#include <vector>

#include "common/quorum/quorum.h"
#include "fault/scenario/scenario.h"

namespace sextant::fault {
namespace {

bool IsAmong(const std::string& node, const std::vector<std::string>& nodes) {
  return std::ranges::count(nodes, node) > 0;
}

// Whether the step keeps `one` and `other` from working together.
bool Separates(const Step& step, const std::string& one, const std::string& other) {
  switch (step.fault) {
    case Fault::kKill:
    case Fault::kPause:
    case Fault::kTakeOver:
    case Fault::kPromote:
    case Fault::kFillDisk:
    case Fault::kDiskDies:
    case Fault::kPowerLoss:
    case Fault::kFlipBits:
    case Fault::kDamageTables:
    case Fault::kFailpoint:
    case Fault::kHangDisk:
    case Fault::kStopThread:
      return IsAmong(one, step.targets) || IsAmong(other, step.targets);
    case Fault::kPartition:
    case Fault::kPartitionOneWay:
    case Fault::kCutLinks:
      return (IsAmong(one, step.targets) && IsAmong(other, step.others)) ||
             (IsAmong(other, step.targets) && IsAmong(one, step.others));
    default:
      return false;
  }
}

// The nodes of a region that write, or may come to, while these steps are in effect.
std::vector<std::string> LeadersOf(const Needs& needs, const Topology& region, const Plan& steps) {
  std::vector<std::string> leaders = needs.fails_over ? region.readers : std::vector<std::string>();
  leaders.push_back(region.writer);
  for (const Step& step : steps) {
    if (step.fault == Fault::kTakeOver) leaders.emplace_back("the standby");
    if (step.fault != Fault::kPromote) continue;
    leaders.insert(leaders.end(), step.others.begin(), step.others.end());
  }
  return leaders;
}

}  // namespace

bool CanCommit(const Needs& needs, const Topology& topology, const Plan& plan, size_t played) {
  std::vector<Moment> moments = MomentsOf(plan);
  moments.resize(played);
  Plan in_effect;
  const Topology* primary = &topology;
  for (const Moment& moment : moments) {
    const Step& step = plan[moment.step];
    if (std::ranges::count(moments, moment.step, &Moment::step) == 1) in_effect.push_back(step);
    if (step.fault != Fault::kMoveWriting && step.fault != Fault::kForceWriting) continue;
    const auto other = std::ranges::find(topology.others, step.targets.front(), &Topology::region);
    primary = other == topology.others.end() ? &topology : &*other;
  }
  const auto reaches = [&in_effect](const std::string& one, const std::string& other) {
    return std::ranges::none_of(in_effect,
                                [&](const Step& step) { return Separates(step, one, other); });
  };
  if (needs.edge && !reaches(kEdge, primary->region)) return false;
  // In binlog mode, the copies are the source itself and its replicas.
  const std::vector<std::string> copies =
      needs.is_binlog() ? primary->AllBut({}) : primary->StorageNodes();
  const int needed = needs.is_binlog() ? 1 + needs.semi_sync_acks : quorum::kWriteQuorum;
  return std::ranges::any_of(LeadersOf(needs, *primary, in_effect), [&](const std::string& leader) {
    return std::ranges::count_if(copies, [&](const auto& copy) { return reaches(leader, copy); }) >=
           needed;
  });
}

}  // namespace sextant::fault

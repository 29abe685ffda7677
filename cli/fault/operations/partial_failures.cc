// See partial_failures.h.
#include "cli/fault/operations/partial_failures.h"

#include <vector>

#include "cli/fault/cluster/inflict.h"
#include "cli/fault/cluster/operator_view.h"
#include "cli/fault/scenario/draw.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/run/clock.h"

namespace sextant::fault {
namespace {

// The rule of liveness is decided by then, and no watchdog has ended its server yet.
constexpr absl::Duration kLongestPartialFailure = absl::Seconds(18);
constexpr int64_t kMoreThanUnderWay = 20;

Step DrawPartialFailure(Fault fault, const v1::ComputeStatus& leader, const Words& compute_nodes,
                        Prng* prng) {
  Words members;
  for (const v1::MemberProgress& member : leader.pgs(0).members()) members.push_back(member.node());
  Step step{.fault = fault, .seed = prng->Next()};
  if (fault == Fault::kSilenceChannels) {
    step.targets = prng->OneIn(3) ? Words{leader.node()} : PickSome(members, 3, prng);
  } else if (fault == Fault::kHangDisk) {
    step.targets = PickSome(members, prng->Between(1, 3), prng);
  } else if (fault == Fault::kStopThread) {
    step.targets = {prng->OneIn(3) ? PickOf(members, prng) : leader.node()};
    step.thread = kChannelThread;
  } else {
    step.targets = {PickOf(prng->OneIn(3) ? members : compute_nodes, prng)};
    step.delay = absl::Minutes(prng->Between(5, 300)) * (prng->OneIn(2) ? 1 : -1);
  }
  return step;
}

}  // namespace

absl::Status PlayPartialFailure(Fault fault, const std::string& volume, Deployment* deployment,
                                LivenessWatch* liveness, Prng* prng) {
  ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment->AwaitLeader(volume));
  const Step step = DrawPartialFailure(
      fault, leader, deployment->Nodes(volume, &cli::NodeState::is_compute), prng);
  deployment->sextant().Note(Text(volume, ": ", Describe(step)));
  std::vector<cli::ProcessId> servers;
  for (const std::string& node : step.targets) {
    ASSIGN_OR_RETURN(const cli::ProcessId server, deployment->ProcessOf(volume, node));
    servers.push_back(server);
  }
  absl::Status status = deployment->preloaded().Inflict(step, servers);
  const Instant end = run::Now() + kLongestPartialFailure;
  if (status.ok() && MakesStuck(fault)) {
    status = AwaitShownAsFaulty(deployment->state(volume), step.targets);
  }
  if (status.ok()) liveness->AwaitVerdict(kMoreThanUnderWay, end - run::Now());
  status.Update(deployment->preloaded().Mend(step, servers));
  return ErrorAbout(Describe(step), status);
}

}  // namespace sextant::fault

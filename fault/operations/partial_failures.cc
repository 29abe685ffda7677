// See partial_failures.h.
#include "fault/operations/partial_failures.h"

#include <vector>

#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "fault/cluster/inflict.h"
#include "fault/cluster/operator_view.h"
#include "fault/scenario/draw.h"

namespace sextant::fault {
namespace {

// A watchdog ends its server 17 s after it has reported it, which the operations do not expect.
constexpr absl::Duration kLongestAfterReport = absl::Seconds(13);
constexpr int64_t kMoreThanUnderWay = 20;

Step DrawPartialFailure(Fault fault, const v1::ComputeStatus& leader, Words readers, Prng* prng) {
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
    // A step of the writer's clock would forbid the restores by time that other operations make.
    std::erase(readers, leader.node());
    step.targets = {PickOf(readers.empty() || prng->OneIn(3) ? members : readers, prng)};
    // A server that is more than an hour behind refuses the new certificates of its peers.
    step.delay = absl::Minutes(prng->Between(5, 50)) * (prng->OneIn(2) ? 1 : -1);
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
  if (status.ok())
    status = AwaitShownInStatus(deployment->state(volume), step, deployment->timeout());
  if (status.ok()) {
    liveness->AwaitVerdict(kMoreThanUnderWay,
                           MakesStuck(fault) ? kLongestAfterReport : deployment->timeout());
  }
  status.Update(deployment->preloaded().Mend(step, servers));
  return ErrorAbout(Describe(step), status);
}

}  // namespace sextant::fault

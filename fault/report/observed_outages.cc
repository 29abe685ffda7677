// See observed_outages.h.
#include "fault/report/observed_outages.h"

#include <algorithm>

#include "common/quorum/quorum.h"
#include "common/rpc/status_wire.h"

namespace sextant::fault {

void ObservedOutages::Outage::Observe(bool holds, Nanos asked, Nanos answered) {
  since = holds ? std::min(since, answered) : kNever;
  if (holds && asked - since > longest.to - longest.from) longest = {.from = since, .to = asked};
}

void ObservedOutages::Observe(const v1::ComputeStatus& writer, Nanos asked, Nanos answered) {
  int in_zone = 0, away = 0;
  bool lacks_quorum = false;
  for (const v1::PgProgress& group : writer.pgs()) {
    int left = 0;
    for (const v1::MemberProgress& member : group.members()) {
      const bool is_down = rpc::StateOf(member) == MemberState::kDown;
      if (!is_down) ++left;
      if (member.zone() != zone_) continue;
      ++in_zone;
      if (is_down || rpc::StateOf(member) == MemberState::kStalled) ++away;
    }
    lacks_quorum |= left < quorum::kWriteQuorum;
  }
  of_zone_.Observe(away > 0 && away == in_zone, asked, answered);
  // A new writer reports its members as down until it has connected, which is part of the failover.
  if (!lacks_quorum || !connected_epoch_) connected_epoch_ = writer.epoch();
  of_quorum_.Observe(lacks_quorum && writer.epoch() == connected_epoch_, asked, answered);
}

bool ObservedOutages::IsSurvived(const std::vector<Sample>& samples) const {
  return CommitsWithin(samples, of_zone_.longest.from, of_zone_.longest.to) >= kCommitsDuringFault;
}

void ObservedOutages::AddTo(Evidence* evidence, Round* round) const {
  evidence->has_lost_quorum = has_lost_quorum();
  evidence->expected_fault = zone_.empty() ? "" : "outage of " + zone_;
  if (zone_.empty()) {
    round->faults = static_cast<int>(
        std::ranges::count(round->observed, report::Mark::kFault, &report::Mark::kind));
  } else if (const Period& seen = of_zone_.longest; seen.to > seen.from) {
    evidence->must_commit.push_back({"the outage of " + zone_, seen.from, seen.to});
    round->faults = 1;
  }
}

}  // namespace sextant::fault

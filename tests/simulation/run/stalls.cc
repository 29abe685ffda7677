// The part of a Day (day.h) with faults that nothing reports: silent connections and hung disks.
// Rule N: within 15 s, either commits and reads succeed, or the writer's status names the cause.
#include <algorithm>

#include "common/base/check.h"
#include "tests/simulation/run/day.h"

namespace sextant::simulation {
namespace {

constexpr absl::Duration kProgressWithin = absl::Seconds(15);
constexpr int kBlockingMembers = quorum::kMembers - quorum::kWriteQuorum + 1;

}  // namespace

void Day::DrillStalls() {
  if (sim_.loop.is_stopped() || OpenHost() == nullptr) return;
  std::vector<NodeNo> members;
  for (const MemberAt& member : HealthyMembers()) {
    if (member.pg == PgId(0)) members.push_back(member.node);
  }
  if (HealthyMembers().size() < quorum::kMembers * OpenHost()->writer()->memberships().size())
    return;
  for (size_t i = members.size() - 1; i > 0; --i)
    std::swap(members[i], members[sim_.rng.Below(i + 1)]);
  clients_->ResumeWriting();
  RestartReaders();
  SilenceStreams(members);
  HangDisks({members.begin(),
             members.begin() + static_cast<ptrdiff_t>(sim_.rng.Between(1, kBlockingMembers))});
  SwallowRedo();
  RestartReaders();
}

// A reader that has claimed watches no more, and nobody is promoted in the final phase.
void Day::RestartReaders() {
  for (const auto& reader : readers_) {
    if (reader->is_up()) reader->Kill();
    reader->Start();
  }
}

void Day::AwaitProgress(std::string_view after) {
  const uint64_t acked = clients_->acked();
  const uint64_t shown = clients_->shown();
  const auto has_progressed = [&] {
    return clients_->acked() >= acked + 3 + plan_.clients.clients && clients_->shown() > shown;
  };
  if (RunUntil(kProgressWithin, has_progressed) || sim_.loop.is_stopped()) return;
  TellOfMembers();
  sim_.Violate("N", "no commits or no reads for 15 s after ", after);
}

void Day::SilenceStreams(const std::vector<NodeNo>& members) {
  const auto path = sim_.rng.OneIn(2) ? Streams::Path::kRedo : Streams::Path::kProbes;
  for (const NodeNo node : members) streams_.Silence(nodes_[node]->process(), path);
  // Leases that were granted before would still confirm reads.
  RunUntil(plan_.storage.read_lease, [] { return false; });
  AwaitProgress("all streams of group 0 fell silent, although new ones work");
}

void Day::HangDisks(const std::vector<NodeNo>& hung) {
  // It is long enough for a stall to be noticed, and for a failover after that.
  const absl::Duration time =
      4 * (3 * plan_.compute.writer.retry_interval + plan_.compute.failover_after);
  SEXTANT_CHECK(2 * time <= kProgressWithin);
  RunUntil(time, [] { return false; });
  RestartReaders();
  const uint64_t claims = injector_->claims();
  for (const NodeNo node : hung) nodes_[node]->disk().HangFor(2.1 * time);
  RunUntil(time, [] { return false; });
  if (sim_.loop.is_stopped() || !keeper_->is_open()) return;
  const compute::WriterProgress earlier = keeper_->writer()->Progress();
  RunUntil(time, [] { return false; });
  if (sim_.loop.is_stopped() || !keeper_->is_open()) return;
  CheckHangIsShown(hung, earlier, keeper_->writer()->Progress());
  AwaitProgress("hung disks");
  RunUntil(time, [] { return false; });
  if (injector_->claims() == claims) return;
  sim_.Violate("N", "a reader took over because of ", hung.size(), " hung disks");
}

void Day::CheckHangIsShown(const std::vector<NodeNo>& hung, const compute::WriterProgress& earlier,
                           const compute::WriterProgress& now) {
  for (const compute::PgProgress& was : earlier.pgs) {
    const compute::PgProgress& group = now.pgs[was.pg.value()];
    for (const NodeNo node : hung) {
      const auto slot = group.membership.SlotOf(nodes_[node]->member().node);
      if (!slot || group.members[*slot].scl >= was.last_lsn) continue;
      if (group.members[*slot].state != MemberState::kStreaming) continue;
      return sim_.Violate("N", nodes_[node]->member().node, " has a hung disk, and is streaming");
    }
  }
  if (now.vdl > earlier.vdl || earlier.head == earlier.vdl) return;
  sim_.Count(Rare::kBlockedByHungDisks);
  if (now.silent_group && now.commit_wait > absl::ZeroDuration()) return;
  sim_.Violate("N", "commits wait for hung disks, and the writer names no blocked group");
}

// Probes and calls still get through, as when only large packets are dropped.
void Day::SwallowRedo() {
  if (sim_.loop.is_stopped()) return;
  const uint64_t claims = injector_->claims();
  streams_.plan.swallows_redo_of = keeper_->process();
  const bool is_replaced = RunUntil(kProgressWithin, [&] { return injector_->claims() > claims; });
  streams_.plan.swallows_redo_of.reset();
  if (is_replaced) return AwaitProgress("redo got through again");
  if (!sim_.loop.is_stopped()) sim_.Violate("N", "no reader replaces a writer that cannot commit");
}

}  // namespace sextant::simulation

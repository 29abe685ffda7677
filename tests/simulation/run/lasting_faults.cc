// The part of a Day (day.h) with one fault that leaves four members and a compute node healthy.
// Rule O1: every kind of client commits again within 15 s, while the fault lasts.
// Rule O2: the log that is held for others fills no healthy disk.
// Rule O3: the fault has really happened.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "tests/simulation/compute/step_down_watch.h"
#include "tests/simulation/run/day.h"

namespace sextant::simulation {
namespace {

constexpr absl::Duration kLongestOutage = absl::Seconds(15);
constexpr absl::Duration kLongestFault = absl::Minutes(3);

}  // namespace

void Day::DrillLastingFault() {
  RunUntil(sim_.Between(absl::Seconds(1), absl::Seconds(2)), [] { return false; });
  if (!KeepCommitting("before the fault", [this] { return OpenHost() != nullptr; })) return;
  const auto node = static_cast<NodeNo>(sim_.rng.Below(quorum::kMembers));
  if (HasSmallDisks(*plan_.lasting_fault)) return OutlastDisks(node);
  CutOffWriter(nodes_[node]->member().zone);
}

std::map<std::string, uint64_t> Day::CommitsByKindOfClient() const {
  std::map<std::string, uint64_t> commits = {{"clients of pages", clients_->acked()}};
  if (sql_clients_) commits["SQL clients"] = sql_clients_->commits();
  for (const auto& clients : record_clients_) {
    commits["leaders of record logs"] = sim_.report.records_acked;
    commits["producers of shared logs"] += clients->produced();
  }
  return commits;
}

bool Day::KeepCommitting(std::string_view when, const std::function<bool()>& has_happened) {
  std::map<std::string, uint64_t> counted = CommitsByKindOfClient();
  std::map<std::string, Instant> committed_at;
  for (const auto& [kind, commits] : counted) committed_at[kind] = sim_.loop.now();
  Instant happened_at = Instant::Max();
  const auto have_all_committed = [&] {
    const Instant now = sim_.loop.now();
    if (happened_at == Instant::Max() && has_happened()) happened_at = now;
    for (const auto& [kind, commits] : CommitsByKindOfClient()) {
      if (now - committed_at[kind] > kLongestOutage) {
        sim_.Violate("O1", "the ", kind, " committed nothing for 15 s ", when);
      }
      if (std::exchange(counted[kind], commits) < commits) committed_at[kind] = now;
    }
    return std::ranges::all_of(committed_at,
                               [&](const auto& kind) { return kind.second > happened_at; });
  };
  if (!RunUntil(kLongestFault, have_all_committed)) {
    TellOfMembers();
    sim_.Violate("O3", "the run did not reach its goal ", when);
  }
  return !sim_.loop.is_stopped();
}

void Day::OutlastDisks(NodeNo struck) {
  const bool is_zone = plan_.lasting_fault == LastingFault::kZoneDown;
  const uint64_t capacity = *plan_.disk.capacity;
  std::map<NodeNo, uint64_t> goals;  // The healthy members are to store this much log in all.
  for (NodeNo node = 0; node < std::ssize(nodes_); ++node) {
    StorageHost& host = *nodes_[node];
    if (is_zone && host.member().zone == nodes_[struck]->member().zone) {
      sim_.Tell(host.member().node, " is killed");
      sim_.Count(Fault::kNodeKilled);
      StopNode(node);
    } else if (node == struck) {
      sim_.Tell("other files fill the disk of ", host.member().node);
      sim_.Count(Fault::kDiskFull);
      host.disk().plan.capacity = 0;
    } else if (IsMember(node)) {
      goals[node] = host.disk().appended_bytes() + capacity + capacity / 2;
    }
  }
  const auto has_outlasted = [&] {
    return std::ranges::all_of(goals, [this](const auto& goal) {
      return nodes_[goal.first]->disk().appended_bytes() >= goal.second;
    });
  };
  if (!KeepCommitting(is_zone ? "with a zone down" : "with one full disk", has_outlasted)) return;
  for (const auto& [node, goal] : goals) {
    if (nodes_[node]->disk().refused_appends() == 0) continue;
    sim_.Violate("O2", "the healthy disk of ", nodes_[node]->member().node, " became full");
  }
  if (!is_zone && nodes_[struck]->disk().refused_appends() == 0) {
    sim_.Violate("O3", "the full disk refused no batch");
  }
  if (OpenHost() == nullptr || OpenHost()->writer()->counters().ended_member_holds == 0) {
    sim_.Violate("O3", "the budget did not have to end a member's hold");
  }
}

void Day::CutOffWriter(const std::string& zone) {
  ComputeHost* const old = OpenHost();
  StepDownWatch watch{.sim = &sim_, .network = &network_, .writer = old};
  for (const auto& compute : computes_) watch.computes.push_back(compute.get());
  for (const auto& reader : readers_) watch.readers.push_back(reader.get());
  WatchForStepDown(watch);
  // No stream breaks before the writer has found its member stalled, which is the slower way.
  streams_.plan.keepalive = 5 * plan_.compute.writer.retry_interval;
  CutOffZone(zone, old->process());

  const VolumeEpoch epoch = old->epoch();
  const Lsn head = old->writer()->head();
  bool was_reached = false;
  const auto is_replaced = [&] {
    was_reached |= old->is_open() && old->epoch() == epoch && old->writer()->head() > head;
    return history_.openings().rbegin()->first > epoch;
  };
  if (KeepCommitting("with the writer's zone cut off", is_replaced) && !was_reached) {
    sim_.Violate("O3", "no client appended at the writer that was cut off");
  }
  streams_.plan.keepalive = plan_.stream.keepalive;
}

void Day::CutOffZone(const std::string& zone, ProcessId writer) {
  std::vector<ProcessId> inside, outside, computes;
  for (const auto& node : nodes_) {
    (node->member().zone == zone ? inside : outside).push_back(node->process());
  }
  for (const auto& compute : computes_) computes.push_back(compute->process());
  for (const auto& reader : readers_) computes.push_back(reader->process());
  std::erase(computes, writer);
  const auto cut = [this](ProcessId one, const std::vector<ProcessId>& others) {
    for (const ProcessId other : others) {
      network_.Cut(one, other, true);
      network_.Cut(other, one, true);
    }
  };
  for (const ProcessId node : inside) {
    cut(node, outside);
    cut(node, computes);
  }
  cut(writer, outside);
  if (plan_.lasting_fault == LastingFault::kZoneCutOff) cut(writer, computes);
  sim_.Tell(zone, " is cut off with the writer");
  sim_.Count(Fault::kPartition);
}

}  // namespace sextant::simulation

// See simulation.h.
#include "agent/placement/simulation.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <numbers>
#include <set>
#include <utility>

#include "common/base/prng.h"
#include "common/base/text.h"

namespace sextant::placement {
namespace {

constexpr absl::Duration kDay = absl::Hours(24), kYear = absl::Hours(365 * 24);
constexpr absl::Duration kMeanReboot = absl::Minutes(5), kZoneOutage = absl::Hours(2);
// The logarithms of the volumes' sizes have this standard deviation.
constexpr double kSizeDeviation = 1.5;
// A larger fleet would take too long to simulate.
constexpr uint64_t kMostGroups = 100'000;
// A disk must hold several groups, or they are too coarse to balance.
constexpr uint64_t kLeastSegmentsPerDisk = 8;

double BytesOfVolumes(const Scenario& scenario) {
  return static_cast<double>(scenario.disk_bytes) * scenario.nodes * scenario.fill_percent / 100 /
         quorum::kMembers;
}

class Simulation {
 public:
  explicit Simulation(const Scenario& scenario)
      : scenario_(scenario),
        model_(scenario.policy, scenario.stored_bytes_per_second()),
        prng_(scenario.seed) {}

  Outcome Run(const std::function<void(int)>& on_day) && {
    Found();
    while (Grow(0.5)) {
      on_day(-1);
      model_.Settle();
    }
    model_.Settle();
    const MovedBytes moved_before = model_.moved();
    const Instant begin = model_.now();
    Repeat(scenario_.disk_failures * scenario_.nodes, [this] { FailDisk(); });
    Repeat(scenario_.reboots * scenario_.nodes / 2, [this] { Reboot(); });
    Repeat(scenario_.zone_outages, [this] { FailZone(); });
    for (int day = 1; day <= scenario_.days; ++day) {
      on_day(day);
      const Instant end = begin + day * kDay;
      while (Grow(0.5 + 0.5 * day / scenario_.days) && model_.now() < end) {
        RunUntil(std::min(end, model_.now() + absl::Minutes(10)));
      }
      RunUntil(end);
    }
    for (size_t i = 0; i < moved_before.size(); ++i) {
      outcome_.moved[i] = model_.moved()[i] - moved_before[i];
    }
    return Finish();
  }

 private:
  // A bay holds one disk. A failed disk is exchanged, and the bay then has a new node.
  struct Bay {
    NodeId node;
    int outages = 0;  // of its machine and its zone
    bool has_failed = false;
  };

  double Uniform() { return static_cast<double>((prng_.Next() >> 11) + 1) / (1ULL << 53); }
  absl::Duration Exponential(absl::Duration mean) { return -std::log(Uniform()) * mean; }
  void After(absl::Duration time, std::function<void()> event) {
    events_.emplace(model_.now() + time, std::move(event));
  }
  void Repeat(double in_a_year, const std::function<void()>& event) {
    if (in_a_year <= 0) return;
    After(Exponential(kYear / in_a_year), [this, in_a_year, event] {
      event();
      Repeat(in_a_year, event);
    });
  }

  NodeId AddNodeIn(size_t bay) {
    return model_.AddNode(static_cast<int>(bay / 2 % quorum::kZones), Text("m", bay / 2),
                          scenario_.disk_bytes);
  }

  void Found() {
    while (std::ssize(bays_) < scenario_.nodes) bays_.push_back({AddNodeIn(bays_.size())});
    double sum = 0;
    while (std::ssize(sizes_) < scenario_.volumes && model_.AddVolume()) {
      const double radius = std::sqrt(-2 * std::log(Uniform()));
      sizes_.push_back(
          std::exp(kSizeDeviation * radius * std::cos(2 * std::numbers::pi * Uniform())));
      sum += sizes_.back();
    }
    for (double& size : sizes_) size *= BytesOfVolumes(scenario_) / sum;
  }

  // Grows the volumes towards `part` of their final sizes. As a writer does, a volume adds a group
  // when the last quarter of its last one is written. Returns whether any volume has not reached
  // its size.
  bool Grow(double part) {
    bool is_behind = false;
    const uint64_t segment = scenario_.segment_bytes;
    for (size_t i = 0; i < sizes_.size(); ++i) {
      std::vector<Group>& groups = model_.fleet().volumes[i].groups;
      auto left = static_cast<uint64_t>(part * sizes_[i]);
      for (Group& group : groups) {
        group.bytes = std::min(left, segment);
        left -= group.bytes;
      }
      if (groups.back().bytes > segment - segment / 4) model_.AddGroup(i);
      is_behind |= left > 0;
    }
    return is_behind;
  }

  void Switch(Bay& bay) {
    model_.fleet().node(bay.node).is_up = bay.outages == 0 && !bay.has_failed;
  }

  void Interrupt(const std::vector<size_t>& bays, absl::Duration time) {
    const auto count = [this, bays](int outages) {
      for (const size_t bay : bays) {
        bays_[bay].outages += outages;
        Switch(bays_[bay]);
      }
    };
    count(1);
    After(time, [count] { count(-1); });
  }

  void Reboot() {
    ++outcome_.reboots;
    const size_t first = prng_.Below(bays_.size() / 2) * 2;
    Interrupt({first, first + 1}, Exponential(kMeanReboot));
  }

  void FailZone() {
    ++outcome_.zone_outages;
    const size_t zone = prng_.Below(quorum::kZones);
    std::vector<size_t> bays;
    for (size_t bay = 0; bay < bays_.size(); ++bay) {
      if (bay / 2 % quorum::kZones == zone) bays.push_back(bay);
    }
    Interrupt(bays, kZoneOutage);
  }

  void FailDisk() {
    const size_t index = prng_.Below(bays_.size());
    Bay& bay = bays_[index];
    if (std::exchange(bay.has_failed, true)) return;
    ++outcome_.disk_failures;
    Switch(bay);
    failed_at_[bay.node] = model_.now();
    After(kDay, [this, &bay, index] {
      model_.fleet().node(bay.node).is_draining = true;
      bay.node = AddNodeIn(index);
      bay.has_failed = false;
      Switch(bay);
    });
  }

  void RunUntil(Instant end) {
    while (model_.now() < end) {
      while (!events_.empty() && events_.begin()->first <= model_.now()) {
        events_.extract(events_.begin()).mapped()();
      }
      NoteDecision(model_.Decide());
      const Instant before = model_.now();
      model_.Advance(events_.empty() ? end : std::min(end, events_.begin()->first));
      const absl::Duration step = model_.now() - before;
      if (model_.fewest_copies() < quorum::kWriteQuorum) outcome_.without_write_quorum += step;
      if (model_.fewest_copies() < quorum::kReadQuorum) outcome_.without_read_quorum += step;
    }
  }

  void NoteDecision(const Moves& moves) {
    std::set<NodeId> repairing;
    for (const std::vector<Move>* list : {&moves.begin, &moves.under_way}) {
      for (const Move& move : *list) {
        if (move.cause == Cause::kRepair) repairing.insert(move.to);
      }
    }
    outcome_.most_repairing = std::max(outcome_.most_repairing, static_cast<int>(repairing.size()));
    for (auto failed = failed_at_.begin(); failed != failed_at_.end();) {
      const bool is_repaired = model_.fleet().IsDrained(failed->first);
      if (is_repaired) outcome_.repair_times.push_back(model_.now() - failed->second);
      failed = is_repaired ? failed_at_.erase(failed) : std::next(failed);
    }
    if (moves.empty()) NoteUse();
  }

  void NoteUse() {
    outcome_.least_use = 1;
    outcome_.most_use = 0;
    for (const Node& node : model_.fleet().nodes) {
      if (!node.takes_segments()) continue;
      const double use = static_cast<double>(node.stored) / static_cast<double>(node.capacity);
      outcome_.least_use = std::min(outcome_.least_use, use);
      outcome_.most_use = std::max(outcome_.most_use, use);
    }
    outcome_.worst_spread = std::max(outcome_.worst_spread, outcome_.most_use - outcome_.least_use);
  }

  // Draws two different nodes of each zone.
  Copyset DrawCopyset(const std::array<std::vector<NodeId>, quorum::kZones>& zones) {
    Copyset::Nodes nodes;
    for (size_t zone = 0; zone < zones.size(); ++zone) {
      const std::vector<NodeId>& choice = zones[zone];
      const size_t first = prng_.Below(choice.size());
      nodes[2 * zone] = choice[first];
      nodes[2 * zone + 1] = choice[(first + prng_.Between(1, choice.size() - 1)) % choice.size()];
    }
    return Copyset(nodes);
  }

  // Failed disks are exchanged and outages end, so that the result is that of a whole fleet.
  Outcome Finish() {
    for (size_t index = 0; index < bays_.size(); ++index) {
      Bay& bay = bays_[index];
      if (bay.has_failed)
        model_.fleet().node(std::exchange(bay.node, AddNodeIn(index))).is_draining = true;
      model_.fleet().node(bay.node).is_up = true;
    }
    model_.Settle();
    NoteUse();
    const Fleet& fleet = model_.fleet();
    std::array<std::vector<NodeId>, quorum::kZones> zones;
    for (const Bay& bay : bays_) zones[fleet.node(bay.node).zone].push_back(bay.node);
    std::set<Copyset> copysets, at_random;
    for (const Volume& volume : fleet.volumes) {
      for (const Group& group : volume.groups) {
        if (group.members.has_value()) copysets.insert(group.members->nodes);
        at_random.insert(DrawCopyset(zones));
        ++outcome_.groups;
        outcome_.stored += group.bytes * quorum::kMembers;
      }
    }
    outcome_.copysets = copysets.size();
    outcome_.risk = RiskOf(fleet, copysets);
    outcome_.risk_at_random = RiskOf(fleet, at_random);
    std::sort(outcome_.repair_times.begin(), outcome_.repair_times.end());
    return std::move(outcome_);
  }

  const Scenario scenario_;
  Model model_;
  Prng prng_;
  std::vector<Bay> bays_;      // two on each machine
  std::vector<double> sizes_;  // of the volumes, at the end
  std::multimap<Instant, std::function<void()>> events_;
  std::map<NodeId, Instant> failed_at_;  // of disks whose segments are not all replaced yet
  Outcome outcome_;
};

}  // namespace

absl::StatusOr<Outcome> Simulate(const Scenario& scenario, const std::function<void(int)>& on_day) {
  if (scenario.nodes % 2 != 0) {
    return absl::InvalidArgumentError(
        "a machine has two storage nodes: give an even number of nodes");
  }
  if (!std::isfinite(scenario.disk_failures + scenario.reboots + scenario.zone_outages)) {
    return absl::InvalidArgumentError("a rate of failures is not a number");
  }
  if (scenario.segment_bytes > scenario.disk_bytes / kLeastSegmentsPerDisk) {
    return absl::InvalidArgumentError(
        "a disk must hold eight segments: give a smaller segment size");
  }
  const auto groups =
      static_cast<uint64_t>(BytesOfVolumes(scenario) / static_cast<double>(scenario.segment_bytes));
  if (groups > kMostGroups) {
    return absl::InvalidArgumentError(Text("the fleet would have ", groups, " groups, and up to ",
                                           kMostGroups,
                                           " are simulated: give larger segments or fewer nodes"));
  }
  return Simulation(scenario).Run(on_day);
}

}  // namespace sextant::placement

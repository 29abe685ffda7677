// See outage_alerts.h.
#include "fault/history/outage_alerts.h"

#include <algorithm>
#include <map>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"

namespace sextant::fault {
namespace {

using Scrape = std::optional<std::string>;

// The samples of one metric, by the text of their labels.
std::map<std::string, double> SamplesOf(const Scrape& scrape, const std::string& metric) {
  std::map<std::string, double> samples;
  if (!scrape.has_value()) return samples;
  for (const absl::string_view line : absl::StrSplit(*scrape, '\n')) {
    const size_t labels = line.find_first_of("{ "), space = line.rfind(' ');
    double value = 0;
    if (line.substr(0, labels) != metric || !absl::SimpleAtod(line.substr(space), &value)) continue;
    samples[std::string(line.substr(labels, space - labels))] = value;
  }
  return samples;
}

std::vector<double> ValuesOf(const std::vector<Scrape>& nodes, const std::string& metric) {
  std::vector<double> values;
  for (const Scrape& node : nodes) {
    for (const auto& [labels, value] : SamplesOf(node, metric)) values.push_back(value);
  }
  return values;
}

bool HasSample(const std::vector<Scrape>& nodes, const std::string& metric, double value) {
  return std::ranges::count(ValuesOf(nodes, metric), value) > 0;
}

// The recording rule job:sextant_segments_streaming:min.
std::optional<double> SegmentsStreaming(const OperatorView& view) {
  std::optional<double> best;
  for (const Scrape& node : view.compute_metrics) {
    std::map<std::string, double> by_group;
    for (const auto& [labels, value] : SamplesOf(node, "sextant_member_is_streaming")) {
      const size_t pg = labels.find("pg=");
      by_group[labels.substr(pg, labels.find_first_of(",}", pg) - pg)] += value;
    }
    if (by_group.empty()) continue;
    const auto weakest =
        std::ranges::min_element(by_group, {}, [](const auto& group) { return group.second; });
    best = std::max(best.value_or(0), weakest->second);
  }
  return best;
}

bool HasNoWriter(const OperatorView& view) {
  return !view.compute_metrics.empty() &&
         !HasSample(view.compute_metrics, "sextant_volume_is_open", 1);
}

bool HasWaitingCommits(const OperatorView& view) {
  const std::vector<double> waits = ValuesOf(view.compute_metrics, "sextant_oldest_wait_seconds");
  return HasSample(view.compute_metrics, "sextant_volume_is_blocked", 1) ||
         SegmentsStreaming(view).value_or(6) < 4 ||
         (!waits.empty() && std::ranges::max(waits) >= 5);
}

// The rule also holds for five minutes afterwards, when it no longer names a cause.
bool HasStuckServer(const OperatorView& view) {
  return HasSample(view.compute_metrics, "sextant_stuck_parts", 1) ||
         HasSample(view.other_metrics, "sextant_stuck_parts", 1);
}

bool IsHalted(const OperatorView& view) {
  return HasSample(view.compute_metrics, "sextant_volume_is_halted", 1);
}

bool HasCutOffEdge(const OperatorView& view) {
  return HasSample(view.other_metrics, "sextant_edge_region_up", 0);
}

}  // namespace

bool OutageAlert::IsNamedIn(const std::string& status) const {
  return std::ranges::any_of(
      causes, [&status](const std::string& cause) { return absl::StrContains(status, cause); });
}

const std::vector<OutageAlert>& OutageAlerts() {
  static const auto* const alerts = new std::vector<OutageAlert>{
      {"SextantHasNoWriter",
       R"(group by (job) (up{job=~".*-compute"}))"
       " unless group by (job) (sextant_volume_is_open == 1)",
       absl::Seconds(5),
       HasNoWriter,
       {"no node that answers accepts commits"}},
      {"SextantCommitsWait",
       "max by (job) (sextant_volume_is_blocked) == 1 or job:sextant_segments_streaming:min < 4"
       " or max by (job) (sextant_oldest_wait_seconds) >= 5",
       absl::Seconds(5),
       HasWaitingCommits,
       {"too few copies", " cannot commit: ", "disks are full", "no commit has become durable"}},
      {"SextantServerStuck",
       "max_over_time(sextant_stuck_parts[5m]) > 0",
       absl::Seconds(5),
       HasStuckServer,
       {" is stuck: "}},
      {"SextantCopiesAreAhead",
       "max by (job) (sextant_volume_is_halted) == 1",
       absl::Seconds(5),
       IsHalted,
       {" ahead of the volume"}},
      {"SextantEdgeCutOff",
       "sextant_edge_region_up == 0",
       absl::Seconds(5),
       HasCutOffEdge,
       {"serves only reads", "does not serve"}},
  };
  return *alerts;
}

}  // namespace sextant::fault

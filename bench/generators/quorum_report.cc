// See quorum_report.h.
#include "bench/generators/quorum_report.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "bench/generators/latency_chart.h"
#include "common/base/text.h"
#include "common/json/json_text.h"

namespace sextant::cli {
namespace {

using QuorumDocument = nlohmann::ordered_json;

constexpr char kQuorumFormat[] = "sextant-bench-report-1";
constexpr double kNanosInMilli = 1e6, kMicrosInMilli = 1e3;

// The distribution has pairs of 1 / (1 - p) and the latency at p, up to p99.99.
QuorumDocument LatencyJson(const Histogram& latency, double units_in_milli = kNanosInMilli) {
  constexpr int kPointsInDecade = 10, kDecades = 4;
  const auto at = [&](double fraction) {
    return OrNull<QuorumDocument>(PercentileOf(latency, fraction, units_in_milli));
  };
  QuorumDocument distribution = QuorumDocument::array();
  for (int i = 1; i <= kDecades * kPointsInDecade; ++i) {
    const double one_in = std::pow(10, static_cast<double>(i) / kPointsInDecade);
    if (at(1 - 1 / one_in).is_null()) break;
    distribution.push_back({std::round(100 * one_in) / 100, at(1 - 1 / one_in)});
  }
  return {{"count", latency.count()}, {"p50_ms", at(0.5)},
          {"p90_ms", at(0.9)},        {"p99_ms", at(0.99)},
          {"p999_ms", at(0.999)},     {"p9999_ms", at(0.9999)},
          {"max_ms", at(1)},          {"distribution", std::move(distribution)}};
}

QuorumDocument StepJson(const BenchReport& step) {
  return {{"rate", step.options.rate},      {"seconds", step.seconds},
          {"per_second", step.PerSecond()}, {"is_behind", IsBehind(step)},
          {"errors", step.errors},          {"latency", LatencyJson(step.latency_ns)},
          {"unanswered", step.unanswered},  {"sent_late", step.sent_late},
          {"clients", step.options.clients}};
}

std::string ZoneOfMember(const v1::ComputeStatus& writer, const std::string& node) {
  for (const v1::PgProgress& group : writer.pgs()) {
    for (const v1::MemberProgress& member : group.members()) {
      if (member.node() == node) return member.zone();
    }
  }
  return "";
}

QuorumDocument SteadyJson(const QuorumRun& run) {
  QuorumDocument steady = StepJson(run.steady);
  steady["is_collecting"] = run.IsCollecting();
  steady["acknowledgements"] = QuorumDocument::array();
  for (const LatencyRow& row : AckTimesOf(run.steady)) {
    steady["acknowledgements"].push_back({{"name", row.name},
                                          {"zone", ZoneOfMember(run.steady.after, row.name)},
                                          {"latency", LatencyJson(row.micros, kMicrosInMilli)}});
  }
  return steady;
}

void AddSeconds(const BenchReport& load, Instant began, QuorumDocument* timeline) {
  for (const LoadSecond& second : load.timeline) {
    timeline->push_back({{"seconds", absl::ToDoubleSeconds(second.end - began)},
                         {"commits", second.commits},
                         {"p50_ms", OrNull<QuorumDocument>(second.p50_ms)},
                         {"p99_ms", OrNull<QuorumDocument>(second.p99_ms)},
                         {"max_ms", OrNull<QuorumDocument>(second.max_ms)}});
  }
}

std::string LatencyLine(const std::string& name, const Histogram& latency_ns) {
  const auto at = [&](double p) { return PercentileText(latency_ns, p, kNanosInMilli, 2); };
  return absl::StrFormat("%-26s %8s %8s %8s %8s\n", name, at(0.5), at(0.99), at(0.9999), at(1));
}

// Whether `value` has all that `model` has, with the same types. Null stands for a part that was
// not measured, and in the model for a percentile. The model of a list has one element.
bool HasShapeOf(const QuorumDocument& value, const QuorumDocument& model) {
  // Reports of earlier releases lack these.
  constexpr std::array kLater = {"unanswered", "sent_late",     "clients",
                                 "max_ms",     "whole_latency", "file_system",
                                 "warnings",   "errors",        "p50_bound_ms"};
  if (model.is_number()) return value.is_number();
  if (model.is_null()) return value.is_number() || value.is_null();
  if (value.type() != model.type()) return false;
  if (model.is_array()) {
    return std::ranges::all_of(value, [&](const auto& each) { return HasShapeOf(each, model[0]); });
  }
  if (!model.is_object()) return true;
  for (const auto& [key, part] : model.items()) {
    if (!value.contains(key) && std::count(kLater.begin(), kLater.end(), key) > 0) continue;
    if (!value.contains(key)) return false;
    const bool is_unmeasured =
        (key == "floor" || key == "outage" || key == "max_ms") && value[key].is_null();
    if (!is_unmeasured && !HasShapeOf(value[key], part)) return false;
  }
  return true;
}

QuorumDocument ModelOfReport() {
  BenchReport load{.timeline = {{}}};
  load.latency_ns.Record(1);
  load.whole_latency_ns.Record(1);
  const QuorumRun run{.floor_ns = load.latency_ns,
                      .steps = {{load}},
                      .steady = load,
                      .outage = load,
                      .marks = {{}},
                      .file_system = "tmpfs"};
  QuorumDocument model = QuorumJson(run, {.flags = {""}});
  model["highest_rate"] = nullptr;
  model["steady"]["acknowledgements"].push_back({{"name", ""}, {"latency", model["floor"]}});
  return model;
}

}  // namespace

std::vector<std::string> QuorumWarnings(const QuorumRun& run) {
  std::vector<std::string> warnings;
  if (run.file_system == "tmpfs" || run.file_system == "ramfs") {
    warnings.push_back(Text("the data is on ", run.file_system,
                            ", where a sync writes nothing: use a folder on a disk"));
  }
  std::set<int64_t> rates;
  const auto check = [&rates](const BenchReport& load) {
    if (load.IsLimitedByLoad()) rates.insert(std::llround(load.options.rate));
  };
  std::ranges::for_each(run.steps.loads, check);
  check(run.steady);
  if (run.outage.has_value()) check(*run.outage);
  if (rates.empty()) return warnings;
  warnings.push_back(
      Text("the load generator sent most commits late at ", absl::StrJoin(rates, "/s, "),
           "/s, so it may be the limit: give it more --clients, or idle processors"));
  return warnings;
}

std::string QuorumText(const QuorumRun& run) {
  std::string text =
      absl::StrFormat("%-26s %8s %8s %8s %8s\n", "latency in ms", "p50", "p99", "p99.99", "max");
  if (run.floor_ns.has_value()) text += LatencyLine("the disk's floor", *run.floor_ns);
  const auto add = [&text](const BenchReport& load, const std::string& what) {
    text += LatencyLine(absl::StrFormat("%.0f/s, %s", load.options.rate, what), load.latency_ns);
  };
  const BenchReport* const highest = run.steps.Highest();
  add(run.steps.loads.front(), "the lowest step");
  if (highest != nullptr) add(*highest, "the highest step");
  add(run.steady, "held");
  if (run.outage.has_value()) {
    add(*run.outage, Text(kOutageZone, " is killed"));
    text += LatencyLine("  with failure and return", run.outage->whole_latency_ns);
  }
  text += absl::StrFormat(
      "%s with a p50 within %.0f ms and no growing backlog\n",
      highest != nullptr ? absl::StrFormat("the highest step was held for %.0f s", highest->seconds)
                         : "no step could be held",
      run.steps.BoundMs());
  text += Text(run.errors + run.unanswered, " commits failed\n");
  if (run.unanswered > 0) text += Text(run.unanswered, " of them got no answer in time\n");
  if (!run.file_system.empty()) text += Text("file system: ", run.file_system, "\n");
  return text + ChartOf(run.steady);
}

QuorumDocument QuorumJson(const QuorumRun& run, const RunSetting& setting) {
  QuorumDocument steps = QuorumDocument::array(), timeline = QuorumDocument::array(), outage;
  for (const BenchReport& step : run.steps.loads) {
    steps.emplace_back(StepJson(step))["is_behind"] = !run.steps.Passes(step);
  }
  const BenchReport* const highest = run.steps.Highest();
  AddSeconds(run.steady, run.began, &timeline);
  if (run.outage.has_value()) {
    outage = StepJson(*run.outage);
    outage["zone"] = kOutageZone;
    outage["whole_latency"] = LatencyJson(run.outage->whole_latency_ns);
    AddSeconds(*run.outage, run.began, &timeline);
  }
  const BenchOptions& load = run.steady.options;
  return {{"format", kQuorumFormat},
          {"started", setting.started},
          {"version", setting.version},
          {"command", setting.command},
          {"machine",
           {{"cpu", setting.cpu},
            {"cores", setting.cores},
            {"memory_bytes", setting.memory_bytes},
            {"kernel", setting.kernel}}},
          {"cluster", {{"is_temporary", setting.is_temporary}, {"flags", setting.flags}}},
          {"load", {{"clients", load.clients}, {"value_bytes", load.value_bytes}}},
          {"file_system", run.file_system},
          {"warnings", QuorumWarnings(run)},
          {"errors", run.errors},
          {"unanswered", run.unanswered},
          {"floor", run.floor_ns ? LatencyJson(*run.floor_ns) : QuorumDocument()},
          {"highest_rate",
           highest != nullptr ? QuorumDocument(highest->options.rate) : QuorumDocument()},
          {"p50_bound_ms", run.steps.BoundMs()},
          {"steps", std::move(steps)},
          {"steady", SteadyJson(run)},
          {"outage", std::move(outage)},
          {"timeline", std::move(timeline)},
          {"marks", report::ToJson(run.marks)}};
}

absl::StatusOr<QuorumDocument> ParseQuorumJson(std::string_view text) {
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF")) {
    return absl::InvalidArgumentError("it is in UTF-16: save it as UTF-8");
  }
  QuorumDocument json = TryParseJson<QuorumDocument>(text);
  if (!json.is_object() || !json.contains("format") || json["format"] != kQuorumFormat) {
    return absl::InvalidArgumentError("it is not the report.json of `sextant bench report`");
  }
  if (HasShapeOf(json, ModelOfReport())) return json;
  return absl::InvalidArgumentError("a part of this report is missing, or has the wrong type");
}

std::string PercentileDistribution(const Histogram& latency_ns) {
  std::string text = absl::StrFormat("%12s %14s %10s %14s\n\n", "Value", "Percentile", "TotalCount",
                                     "1/(1-Percentile)");
  const auto total = static_cast<double>(latency_ns.count());
  const double mean = latency_ns.Mean() / kNanosInMilli;
  // The plotter joins files by row number, so all must have the same steps: five for each halving
  // of the distance to 100 %.
  constexpr int kTicks = 5;
  int row = 0;
  double variance = 0;
  uint64_t below = 0;
  for (const Histogram::Bucket& bucket : latency_ns.Buckets()) {
    const double value =
        static_cast<double>(std::min(bucket.upper_bound, latency_ns.max())) / kNanosInMilli;
    below += bucket.count;
    variance += (value - mean) * (value - mean) * static_cast<double>(bucket.count) / total;
    for (;; ++row) {
      const double rest = std::ldexp(1 - 0.5 * (row % kTicks) / kTicks, -(row / kTicks));
      if (static_cast<double>(latency_ns.count() - below) > rest * total) break;
      text += absl::StrFormat("%12.3f %2.12f %10d %14.2f\n", value, 1 - rest, below, 1 / rest);
      if (below < latency_ns.count()) continue;
      text += absl::StrFormat("%12.3f %2.12f %10d\n", value, 1.0, below);
      break;
    }
  }
  return text + absl::StrFormat(
                    "#[Mean    = %12.3f, StdDeviation   = %12.3f]\n"
                    "#[Max     = %12.3f, Total count    = %12d]\n"
                    "#[Buckets =           58, SubBuckets     =          128]\n",
                    mean, std::sqrt(variance),
                    static_cast<double>(latency_ns.max()) / kNanosInMilli, latency_ns.count());
}

}  // namespace sextant::cli

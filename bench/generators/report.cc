// A report as JSON and as text. Only what was measured.
#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "bench/generators/bench.h"
#include "bench/generators/latency_chart.h"
#include "common/base/node_address.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "common/quorum/quorum.h"

namespace sextant::cli {

std::vector<LatencyRow> AckTimesOf(const BenchReport& report) {
  if (!report.has_counters || report.options.workload == Workload::kRead) return {};
  return AckTimesBetween(report.before, report.after);
}

std::string ChartOf(const BenchReport& report) {
  std::vector<LatencyRow> rows = AckTimesOf(report);
  if (rows.empty() || report.latency_ns.count() == 0) return "";
  Histogram& commits = rows.insert(rows.begin(), {.name = "commit"})->micros;
  for (const Histogram::Bucket& bucket : report.latency_ns.Buckets()) {
    commits.Record(bucket.upper_bound / 1000, bucket.count);
  }
  return "\n" + DrawLatencies(rows);
}

CommitCosts CostsOf(const BenchReport& report) {
  CommitCosts costs;
  if (!report.has_counters) return costs;
  const auto delta = [&report](auto field) {
    return static_cast<double>((report.after.*field)() - (report.before.*field)());
  };
  using S = v1::ComputeStatus;
  const double commits = delta(&S::commits);
  costs.commits = static_cast<uint64_t>(commits);
  if (commits == 0) return costs;
  costs.redo_bytes = delta(&S::redo_bytes) / commits;
  costs.records = delta(&S::redo_records) / commits;
  const auto writes = report.after.has_network_writes() ? &S::network_writes : &S::sends;
  costs.sends_per_copy = delta(writes) / commits / quorum::kMembers;
  costs.batches = delta(&S::batches) / commits;
  costs.sent_bytes = delta(&S::sent_bytes) / commits;
  return costs;
}

std::string ReportToJson(const BenchReport& report) {
  using Json = nlohmann::ordered_json;
  const BenchOptions& options = report.options;
  Json json = {{"bench", report.name},
               {"endpoint", WithoutNode(options.endpoint)},
               {"clients", options.clients},
               {"streams", options.streams},
               {"value_bytes", options.value_bytes},
               {"rate", options.rate},
               {"seed", options.seed},
               {"warmup_seconds", options.warmup_seconds},
               {"seconds", report.seconds},
               {report.unit, report.commits},
               {report.unit + "_per_second", report.PerSecond()},
               {"errors", report.errors},
               {"unanswered", report.unanswered},
               {"due", report.latency_ns.count()},
               {"sent_late", report.sent_late},
               {"unknown", report.unknown},
               {"first_error", report.first_error}};
  const auto at = [&](double p) { return OrNull<Json>(PercentileOf(report.latency_ns, p, 1e3)); };
  json["latency_us"] = {{"mean", report.latency_ns.Mean() / 1e3},
                        {"p50", at(0.5)},
                        {"p90", at(0.9)},
                        {"p99", at(0.99)},
                        {"p999", at(0.999)},
                        {"max", at(1)}};
  if (report.name == "sql") json["workload"] = NameOf(options.workload);
  if (!report.transport.empty()) json["transport"] = report.transport;
  if (!report.ended_early.ok()) json["ended_early"] = Text(report.ended_early.message());
  json["server"] = nullptr;
  if (report.has_counters) {
    const CommitCosts costs = CostsOf(report);
    json["server"] = {{"commits", costs.commits},
                      {"redo_records_per_commit", costs.records},
                      {"redo_bytes_per_commit", costs.redo_bytes},
                      {"batches_per_commit", costs.batches},
                      {"network_writes_per_commit_and_copy", costs.sends_per_copy},
                      {"sent_bytes_per_commit", costs.sent_bytes}};
  }
  for (const LatencyRow& row : AckTimesOf(report)) {
    const auto whole = [&row](double p) {
      return PercentileOf(row.micros, p) ? Json(row.micros.Percentile(p)) : Json();
    };
    json["acknowledgements_us"][row.name] = {{"batches", row.micros.count()},
                                             {"p50", whole(0.5)},
                                             {"p90", whole(0.9)},
                                             {"p99", whole(0.99)}};
  }
  return JsonText(json, 2) + "\n";
}

std::string ReportToText(const BenchReport& report) {
  const auto at = [&](double p) { return PercentileText(report.latency_ns, p, 1e3); };
  std::string text = absl::StrFormat(
      "%s: %d clients, %.1f s, %d %s, %.0f %s/s, %d errors\n"
      "latency (us)  mean %.0f  p50 %s  p90 %s  p99 %s  p99.9 %s  max %s\n",
      report.name, report.options.clients, report.seconds, report.commits, report.unit,
      report.PerSecond(), report.unit, report.errors, report.latency_ns.Mean() / 1e3, at(0.5),
      at(0.9), at(0.99), at(0.999), at(1));
  if (report.has_counters && report.options.workload != Workload::kRead) {
    const CommitCosts costs = CostsOf(report);
    text += absl::StrFormat(
        "per commit    %.0f B of redo (one copy)  %.2f records  %.3f network writes a copy  %.3f "
        "batches\n",
        costs.redo_bytes, costs.records, costs.sends_per_copy, costs.batches);
  }
  if (!report.transport.empty()) text += Text("transport     ", report.transport, "\n");
  if (report.unanswered > 0) text += Text("unanswered    ", report.unanswered, "\n");
  if (report.IsLimitedByLoad()) {
    text += Text("sent late     ", report.sent_late, ": --clients may be the limit\n");
  }
  if (report.unknown > 0) {
    text += Text("unknown       ", report.unknown, " of the errors may have been committed\n");
  }
  if (!report.first_error.empty()) text += Text("first error   ", report.first_error, "\n");
  return text + ChartOf(report);
}

}  // namespace sextant::cli

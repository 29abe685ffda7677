// The comparison as a table and as JSON. Only what was measured.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "bench/generators/compare/compare.h"
#include "common/base/text.h"
#include "common/json/json_text.h"

namespace sextant::cli {
namespace {

double PerCommit(const PathReport& path, uint64_t count) {
  return static_cast<double>(count) / static_cast<double>(std::max<uint64_t>(path.load.commits, 1));
}

std::string Range(const std::vector<double>& values) {
  if (values.empty()) return "not measured";
  if (values.size() == 1) return absl::StrFormat("%.0f", values.front());
  const auto [least, most] = std::minmax_element(values.begin(), values.end());
  return absl::StrFormat("%.0f to %.0f", *least, *most);
}

std::string Lag(const PathReport& path, double fraction) {
  return path.lag.samples_ms.empty() ? "unknown"
                                     : absl::StrFormat("%.1f", path.lag.Percentile(fraction));
}

std::string Whole(double value) { return absl::StrFormat("%.0f", value); }

}  // namespace

std::string CompareToText(const std::vector<PathReport>& reports) {
  std::string text;
  const auto row = [&](const char* name, std::string (*cell)(const PathReport&)) {
    text += absl::StrFormat("%-27s", name);
    for (const PathReport& path : reports) text += absl::StrFormat("%16s", cell(path));
    text += "\n";
  };
  row("", [](auto& p) { return p.name; });
  row("commit p50, us", [](auto& p) { return Whole(p.load.Microseconds(0.5)); });
  row("commit p99, us", [](auto& p) { return Whole(p.load.Microseconds(0.99)); });
  row("commits/s", [](auto& p) { return Whole(p.load.PerSecond()); });
  row("network bytes a commit",
      [](auto& p) { return Whole(PerCommit(p, p.traffic.network_bytes)); });
  row("network writes a commit",
      [](auto& p) { return absl::StrFormat("%.1f", PerCommit(p, p.traffic.network_writes)); });
  row("disk bytes a commit", [](auto& p) { return Whole(PerCommit(p, p.traffic.disk_bytes)); });
  row("follower lag p50, ms", [](auto& p) { return Lag(p, 0.5); });
  row("follower lag p99, ms", [](auto& p) { return Lag(p, 0.99); });
  row("kill -9 and restart, ms", [](auto& p) { return Range(p.restart_ms); });
  row("kill -9 and promotion, ms", [](auto& p) { return Range(p.failover_ms); });
  row("answered commits lost", [](auto& p) { return Text(p.lost, " of ", p.answered); });
  for (const PathReport& path : reports) {
    text += absl::StrFormat("%s: %s\n", path.name, path.what);
  }
  return text +
         "semi-sync and async measure Sextant's own binlog mode, not MySQL.\n"
         "Network: payload that the cluster's processes sent each other, and TCP segments that "
         "carried it (TCP_INFO).\n"
         "Disk: write_bytes of their /proc/PID/io. Recovery: until a client's next commit is "
         "answered.\n";
}

std::string CompareToJson(const CompareOptions& options, const std::vector<PathReport>& reports) {
  using Json = nlohmann::ordered_json;
  Json paths = Json::array();
  for (const PathReport& path : reports) {
    Json lag = nullptr;
    if (!path.lag.samples_ms.empty()) {
      lag = {{"p50", path.lag.Percentile(0.5)},
             {"p99", path.lag.Percentile(0.99)},
             {"max", path.lag.samples_ms.back()},
             {"samples", path.lag.samples_ms.size()},
             {"unknown", path.lag.unknown}};
    }
    paths.push_back({{"path", path.name},
                     {"nodes", path.what},
                     {"commits", path.load.commits},
                     {"seconds", path.load.seconds},
                     {"errors", path.load.errors},
                     {"commits_per_second", path.load.PerSecond()},
                     {"commit_p50_us", path.load.Microseconds(0.5)},
                     {"commit_p99_us", path.load.Microseconds(0.99)},
                     {"network_bytes_per_commit", PerCommit(path, path.traffic.network_bytes)},
                     {"network_writes_per_commit", PerCommit(path, path.traffic.network_writes)},
                     {"disk_bytes_per_commit", PerCommit(path, path.traffic.disk_bytes)},
                     {"follower_lag_ms", std::move(lag)},
                     {"restart_ms", path.restart_ms},
                     {"failover_ms", path.failover_ms},
                     {"answered_before_failover", path.answered},
                     {"lost_at_failover", path.lost}});
  }
  const Json json = {{"compare",
                      {{"clients", options.load.clients},
                       {"seconds", options.load.seconds},
                       {"warmup_seconds", options.load.warmup_seconds},
                       {"rows", options.load.rows},
                       {"value_bytes", options.load.value_bytes},
                       {"seed", options.load.seed},
                       {"followers", options.followers},
                       {"semi_sync_acks", options.semi_sync_acks},
                       {"failures", options.failures}}},
                     {"paths", std::move(paths)}};
  return JsonText(json, 2) + "\n";
}

}  // namespace sextant::cli

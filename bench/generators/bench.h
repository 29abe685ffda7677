// Benchmarks of a running cluster: the log service alone, and SQL on it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "bench/generators/latency_chart.h"
#include "common/base/histogram.h"
#include "common/base/instant.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::cli {

// What a SQL client does over and over; each is one transaction. docs/reference/performance.md.
enum class Workload { kUpsert, kRead, kInsert, kIndexedUpdate, kMix, kBatch };
// NOT_FOUND: there is none of that name, and which there are.
absl::StatusOr<Workload> WorkloadOf(std::string_view name);
std::string_view NameOf(Workload workload);
std::vector<std::string> WorkloadNames();

struct BenchOptions {
  std::string endpoint;
  int clients = 16;
  int streams = 0;         // not for sql: a SQL session is a stream; 0: one that all clients share
  bool is_shared = false;  // records: the streams are the producers of one log
  double seconds = 10;
  double warmup_seconds = 2;
  uint32_t value_bytes = 0;               // of each edit or row
  uint64_t pages = 1024;                  // log: pages that are edited
  uint64_t rows = 10000;                  // sql: rows of the table
  Workload workload = Workload::kUpsert;  // sql
  double rate = 0;  // requests a second, of all clients; 0: as fast as they are answered
  uint32_t timeout_ms = 10000;
  std::function<void(bool begins)> on_measuring;  // may be empty; at both ends of what is measured
  uint64_t seed = 0;            // 0: drawn anew, since the same edits again would change nothing
  bool reports_part = false;    // a run that ends early returns what it has measured, not an error
  bool follows_writer = false;  // false: the load stays at `endpoint`, and a failover ends it
  std::string table = "sextant_bench";  // sql: RunSqlBench makes it unique
  double cooldown_seconds = 0;          // of load after what is measured
  // log: the load ends when page 0 no longer has this LSN, because the volume has found a user.
  std::optional<uint64_t> guard_lsn;
  // A run that is interrupted cleans up, and returns CANCELLED.
  std::function<bool()> is_interrupted = [] { return false; };
  std::vector<std::string> database_addresses;  // They lead to the successors of `endpoint`.

  std::vector<std::string> EndpointsOfLoad() const {
    std::vector<std::string> endpoints = database_addresses;
    endpoints.insert(endpoints.begin(), endpoint);
    return endpoints;
  }
};

// One second of a load: how many commits were acknowledged, and the latency of those that were due.
struct LoadSecond {
  Instant end;
  uint64_t commits = 0;
  std::optional<double> p50_ms, p99_ms, max_ms;
};

struct BenchReport {
  std::string name;
  std::string unit = "commits";  // what is counted, or "reads"
  std::string transport;         // log: "channel", "grpc" or "mixed"
  BenchOptions options;
  double seconds = 0;  // measured
  uint64_t commits = 0;
  uint64_t sent_late = 0;               // of those in latency_ns
  uint64_t errors = 0, unanswered = 0;  // of the whole load
  uint64_t unknown = 0;                 // of the errors: it may have been committed all the same
  std::string first_error;
  absl::Status ended_early;    // why the run is shorter than asked for
  Histogram latency_ns;        // of all that were due in the measured time (due_commits.h)
  Histogram whole_latency_ns;  // with the warm-up and the cool-down
  std::vector<LoadSecond> timeline;
  // Counters of the compute node over the measured time. There are none after a failover.
  bool has_counters = false;
  v1::ComputeStatus before, after;

  double PerSecond() const { return static_cast<double>(commits) / seconds; }
  bool IsLimitedByLoad() const { return 2 * sent_late > latency_ns.count(); }
  double Microseconds(double fraction) const {
    return static_cast<double>(latency_ns.Percentile(fraction)) / 1e3;
  }
};

using BenchProgress = std::function<void(const std::string&)>;

// Appends mini-transactions of one edit of value_bytes at a random place of a random page, through
// Volume::AppendAsync. The volume must be the caller's own. A warm-up begins by loading them into
// the writer's cache.
absl::StatusOr<BenchReport> RunLogBench(const BenchOptions& options, const BenchProgress& progress);

// Appends records of value_bytes through RecordWriter::AppendAsync. Each stream has a log of its
// own, which is deleted afterwards.
absl::StatusOr<BenchReport> RunRecordBench(const BenchOptions& options,
                                           const BenchProgress& progress);

// Runs options.workload through one client::Session for each client, each transaction one request.
// In a table of its own, which is made, filled and dropped.
absl::StatusOr<BenchReport> RunSqlBench(const BenchOptions& options, const BenchProgress& progress);

// What a commit cost, by the compute node's counters; all 0 where there are none.
struct CommitCosts {
  uint64_t commits = 0;  // by the compute node's own count
  double redo_bytes = 0, records = 0, sends_per_copy = 0, batches = 0, sent_bytes = 0;
};
CommitCosts CostsOf(const BenchReport& report);

// The writer's times of acknowledgements, and their chart. Both are empty if it has measured none.
std::vector<LatencyRow> AckTimesOf(const BenchReport& report);
std::string ChartOf(const BenchReport& report);

std::string ReportToJson(const BenchReport& report);
std::string ReportToText(const BenchReport& report);

}  // namespace sextant::cli

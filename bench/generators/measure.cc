// The course of a benchmark, whatever it loads: warm up, measure, count, stop (append_load.h).
#include <chrono>
#include <thread>

#include "absl/status/statusor.h"
#include "absl/strings/str_format.h"
#include "bench/generators/append_load.h"
#include "client/admin/status_client.h"
#include "common/rpc/status_wire.h"

namespace sextant::cli {
namespace {

// The node under load may be slow to list all its protection groups.
constexpr absl::Duration kCountersTimeout = absl::Seconds(30);

// Waits, telling once a second how many answers came; false when the load ends early.
bool WatchFor(const AppendLoad& load, const BenchOptions& options, double seconds,
              const char* phase, const BenchProgress& progress) {
  using Clock = std::chrono::steady_clock;
  const auto end = Clock::now() + std::chrono::duration<double>(seconds);
  auto told = Clock::now();
  uint64_t answered = load.answered();
  // A phase that is shorter than its requests lasts until it has enough answers for a median.
  const uint64_t enough = answered + (seconds > 0 ? 2 : 0);
  while (!load.is_broken() && !options.is_interrupted()) {
    if (Clock::now() >= end + std::chrono::seconds(load.answered() < enough ? 10 : 0)) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    if (Clock::now() - told < std::chrono::seconds(1)) continue;
    told += std::chrono::seconds(1);
    const uint64_t now = load.answered();
    progress(absl::StrFormat("%s: %d answers/s", phase, now - answered));
    answered = now;
  }
  return false;
}

void RunPhases(std::vector<std::unique_ptr<AppendStream>> streams, const BenchProgress& progress,
               BenchReport* report) {
  const BenchOptions& options = report->options;
  AppendLoad load(std::move(streams), report);
  if (!WatchFor(load, options, options.warmup_seconds, "warm-up", progress)) return;
  auto before = admin::AskComputeNodes({options.endpoint}, kCountersTimeout)[0];
  if (options.on_measuring) options.on_measuring(true);
  load.SetMeasuring(true);
  const bool is_whole = WatchFor(load, options, options.seconds, "measuring", progress);
  load.SetMeasuring(false);
  if (options.on_measuring) options.on_measuring(false);
  // A node that is no longer the writer has lost its counters, and may not answer.
  if (!is_whole) return;
  auto after = admin::AskComputeNodes({options.endpoint}, kCountersTimeout)[0];
  report->has_counters = before.ok() && after.ok() && before->epoch() == after->epoch() &&
                         rpc::RoleOf(*before) == rpc::RoleOf(*after);
  if (report->has_counters) {
    report->before = *std::move(before);
    report->after = *std::move(after);
  }
  WatchFor(load, options, options.cooldown_seconds, "afterwards", progress);
}

}  // namespace

absl::Status Measure(std::vector<std::unique_ptr<AppendStream>> streams,
                     const BenchProgress& progress, BenchReport* report) {
  const BenchOptions& options = report->options;
  RunPhases(std::move(streams), progress, report);
  if (options.is_interrupted()) return absl::CancelledError("interrupted");
  if (report->commits > 0) return options.reports_part ? absl::OkStatus() : report->ended_early;
  if (!report->ended_early.ok()) return report->ended_early;
  return absl::UnavailableError(report->first_error.empty() ? "no request completed in time"
                                                            : report->first_error);
}

}  // namespace sextant::cli

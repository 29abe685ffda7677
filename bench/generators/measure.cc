// The course of a benchmark, whatever it loads: warm up, measure, count, stop (append_load.h).
#include <chrono>
#include <thread>

#include "absl/status/statusor.h"
#include "absl/strings/str_format.h"
#include "bench/generators/append_load.h"
#include "client/admin/status_client.h"
#include "common/rpc/status_wire.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

// The node under load may be slow to list all its protection groups.
constexpr absl::Duration kCountersTimeout = absl::Seconds(30);

// Waits, telling once a second how many answers came; false when a stream broke meanwhile.
bool WatchFor(const AppendLoad& load, double seconds, const char* phase,
              const BenchProgress& progress) {
  using Clock = std::chrono::steady_clock;
  const auto end = Clock::now() + std::chrono::duration<double>(seconds);
  auto told = Clock::now();
  uint64_t answered = load.answered();
  while (Clock::now() < end && !load.is_broken()) {
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    if (Clock::now() - told < std::chrono::seconds(1)) continue;
    told += std::chrono::seconds(1);
    const uint64_t now = load.answered();
    progress(absl::StrFormat("%s: %d answers/s", phase, now - answered));
    answered = now;
  }
  return !load.is_broken();
}

}  // namespace

absl::Status Measure(std::vector<std::unique_ptr<AppendStream>> streams,
                     const BenchProgress& progress, BenchReport* report) {
  using Clock = std::chrono::steady_clock;
  const BenchOptions& options = report->options;
  AppendLoad load(std::move(streams), report);
  if (WatchFor(load, options.warmup_seconds, "warm-up", progress)) {
    auto before = admin::AskComputeNodes({options.endpoint}, kCountersTimeout)[0];
    if (options.on_measuring) options.on_measuring(true);
    const auto start = Clock::now();
    load.SetMeasuring(true);
    const uint64_t answered = load.answered();
    WatchFor(load, options.seconds, "measuring", progress);
    // A measurement that is shorter than one request lasts until that is answered.
    run::PollUntil(absl::Seconds(10), absl::Milliseconds(1),
                   [&] { return load.answered() > answered || load.is_broken(); });
    load.SetMeasuring(false);
    report->seconds = std::chrono::duration<double>(Clock::now() - start).count();
    if (options.on_measuring) options.on_measuring(false);
    // A node that is no longer the writer has lost its counters, and may not answer.
    absl::StatusOr<v1::ComputeStatus> after;
    if (!load.is_broken()) after = admin::AskComputeNodes({options.endpoint}, kCountersTimeout)[0];
    report->has_counters = before.ok() && after.ok() && before->epoch() == after->epoch() &&
                           rpc::RoleOf(*before) == rpc::RoleOf(*after);
    if (report->has_counters) {
      report->before = *std::move(before);
      report->after = *std::move(after);
    }
  }
  load.Stop();
  if (report->commits > 0) return options.reports_part ? absl::OkStatus() : report->ended_early;
  if (!report->ended_early.ok()) return report->ended_early;
  return absl::UnavailableError(report->first_error.empty() ? "no request completed in time"
                                                            : report->first_error);
}

}  // namespace sextant::cli

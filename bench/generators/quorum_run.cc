// See quorum_run.h.
#include "bench/generators/quorum_run.h"

#include <algorithm>
#include <cmath>

#include "absl/strings/str_format.h"
#include "bench/generators/disk_floor.h"
#include "client/session.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/channel/append_frames.h"
#include "common/run/clock.h"
#include "status/report/cluster_watch.h"

namespace sextant::cli {
namespace {

constexpr double kFirstRate = 250;
constexpr double kKeptShare = 0.95;  // of the offered rate
constexpr double kHeldShare = 0.4;   // of the highest rate
constexpr double kStepWarmUp = 0.2;  // of a step's time
// The zone is up, down, and up again for so many steps each.
constexpr double kStepsBefore = 1, kStepsDown = 2, kStepsAfter = 4;

class QuorumBench {
 public:
  QuorumBench(const QuorumPlan& plan, const BenchProgress& progress)
      : plan_(plan), progress_(progress), cluster_(plan.endpoints) {}

  absl::StatusOr<QuorumRun> Run() {
    QuorumRun run;
    if (!plan_.floor_folder.empty()) {
      run.file_system = FileSystemOf(plan_.floor_folder);
      progress_("the disk's floor");
      ASSIGN_OR_RETURN(run.floor_ns, MeasureDiskFloor(plan_.floor_folder, plan_.load.value_bytes,
                                                      absl::Seconds(plan_.step_seconds)));
    }
    while (const std::optional<double> rate = NextRateOf(run.steps)) {
      ASSIGN_OR_RETURN(run.steps.emplace_back(), Step(*rate));
      // One stall of a busy machine would otherwise end the series.
      if (!IsBehind(run.steps.back())) continue;
      ASSIGN_OR_RETURN(run.steps.back(), Step(*rate));
    }
    const double rate = plan_.hold_rate > 0 ? plan_.hold_rate : HoldRateOf(run.steps);
    run.began = run::Now();
    report::ClusterWatch watch(plan_.endpoints, run.began);
    const double third = plan_.hold_seconds / 3;
    ASSIGN_OR_RETURN(run.steady, Load("hold", OptionsAt(rate, 2 * third, third)));
    if (plan_.change_zone) {
      ASSIGN_OR_RETURN(run.outage, Outage(rate));
    }
    run.errors = errors_;
    run.unanswered = unanswered_;
    run.marks = watch.Stop();
    return run;
  }

 private:
  BenchOptions OptionsAt(double rate, double warmup_seconds, double seconds) const {
    BenchOptions options = LoadAtRate(plan_.load, rate);
    options.warmup_seconds = warmup_seconds;
    options.seconds = seconds;
    options.seed = run::Random64();
    options.follows_writer = true;
    return options;
  }

  absl::StatusOr<BenchReport> Load(const char* phase, BenchOptions options) {
    ASSIGN_OR_RETURN(options.endpoint, cluster_.FindWriter(absl::Seconds(30)));
    const double total = options.warmup_seconds + options.seconds + options.cooldown_seconds;
    const Instant began = run::Now();
    absl::StatusOr<BenchReport> load = RunLogBench(options, [&](const std::string& text) {
      const double done = std::min(absl::ToDoubleSeconds(run::Now() - began), total);
      progress_(absl::StrFormat("%s at %.0f/s, %.0f of %.0f s, %s", phase, options.rate, done,
                                total, text));
    });
    errors_ += load.ok() ? load->errors : 0;
    unanswered_ += load.ok() ? load->unanswered : 0;
    return load;
  }

  absl::StatusOr<BenchReport> Step(double rate) {
    return Load("step", OptionsAt(rate, kStepWarmUp * plan_.step_seconds, plan_.step_seconds));
  }

  absl::StatusOr<BenchReport> Outage(double rate) {
    const double step = plan_.step_seconds;
    BenchOptions options = OptionsAt(rate, kStepsBefore * step, kStepsDown * step);
    options.cooldown_seconds = kStepsAfter * step;
    absl::Status changed;
    options.on_measuring = [&](bool begins) {
      changed.Update(plan_.change_zone(begins ? "kill" : "start"));
    };
    absl::StatusOr<BenchReport> report = Load("zone outage", options);
    RETURN_IF_ERROR(changed);
    return report;
  }

  const QuorumPlan& plan_;
  const BenchProgress& progress_;
  client::Client cluster_;
  uint64_t errors_ = 0, unanswered_ = 0;
};

}  // namespace

bool QuorumRun::IsCollecting() const {
  return std::ranges::any_of(marks, [this](const report::Mark& mark) {
    return mark.kind == report::Mark::kCollection && mark.from <= steady.options.warmup_seconds;
  });
}

absl::StatusOr<QuorumRun> RunQuorumBench(const QuorumPlan& plan, const BenchProgress& progress) {
  return QuorumBench(plan, progress).Run();
}

BenchOptions LoadAtRate(BenchOptions load, double rate) {
  load.rate = rate;
  if (load.clients == 0) load.clients = static_cast<int>(std::clamp(rate, 256.0, 100'000.0));
  load.streams = 1 + (load.clients - 1) / static_cast<int>(channel::kMaxUnansweredAppends);
  return load;
}

bool IsBehind(const BenchReport& step) { return step.PerSecond() < kKeptShare * step.options.rate; }

double HighestRateOf(const std::vector<BenchReport>& steps) {
  double highest = 0;
  for (const BenchReport& step : steps) {
    if (!IsBehind(step)) highest = std::max(highest, step.options.rate);
  }
  return highest;
}

std::optional<double> NextRateOf(const std::vector<BenchReport>& steps) {
  if (steps.empty()) return kFirstRate;
  const auto behind = std::ranges::find_if(steps, IsBehind);
  if (behind == steps.end()) return 2 * steps.back().options.rate;
  if (behind == steps.begin() || behind + 1 != steps.end()) return std::nullopt;
  return (behind->options.rate + HighestRateOf(steps)) / 2;
}

double HoldRateOf(const std::vector<BenchReport>& steps) {
  SEXTANT_CHECK(!steps.empty());
  const double limit = kHeldShare * std::max(HighestRateOf(steps), steps.front().PerSecond());
  double rate = std::min(std::ceil(limit), kFirstRate);
  for (const BenchReport& step : steps) {
    if (step.options.rate <= limit) rate = std::max(rate, step.options.rate);
  }
  return rate;
}

}  // namespace sextant::cli

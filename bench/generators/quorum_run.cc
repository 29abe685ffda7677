// See quorum_run.h.
#include "bench/generators/quorum_run.h"

#include <algorithm>
#include <functional>

#include "absl/strings/str_format.h"
#include "bench/generators/disk_floor.h"
#include "client/session.h"
#include "common/base/status.h"
#include "common/channel/append_frames.h"
#include "common/run/clock.h"
#include "status/report/cluster_watch.h"

namespace sextant::cli {
namespace {

// The highest step is held for twice the default --retain-s at most.
constexpr double kLongestConfirmSeconds = 120;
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
    ASSIGN_OR_RETURN(run.steps, SearchHighestRate(std::bind_front(&QuorumBench::Step, this)));
    const double rate = plan_.hold_rate > 0 ? plan_.hold_rate : run.steps.SteadyRate();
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

  absl::StatusOr<BenchReport> Step(double rate, bool is_held) {
    const double step = plan_.step_seconds;
    const double held =
        std::max(step, std::min(2 * plan_.hold_seconds / 3, kLongestConfirmSeconds));
    return Load(is_held ? "confirming the step" : "step",
                OptionsAt(rate, kStepWarmUp * step, is_held ? held : step));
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
  // A mark ends at the first poll that sees nothing, which is up to two polls after the collection.
  constexpr double kLateSeconds = 1;
  const double from = steady.options.warmup_seconds, to = from + steady.seconds;
  return std::ranges::any_of(marks, [&](const report::Mark& mark) {
    return mark.kind == report::Mark::kCollection && mark.from <= to &&
           mark.to > from + kLateSeconds;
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

}  // namespace sextant::cli

// See step_down_watch.h.
#include "tests/simulation/compute/step_down_watch.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "compute-node/failover/step_down.h"

namespace sextant::simulation {
namespace {

using compute::StepDown;

// It lasts as long as the writer is unfit.
struct UnfitPeriod {
  StepDown rule;
  bool is_confirmed = false;
};

VolumeEpoch EpochShownBy(ComputeHost* host) { return host->epoch(); }
VolumeEpoch EpochShownBy(ReaderHost* host) { return host->served()->epoch(); }

template <typename Host>
void PollEpochs(const StepDownWatch& watch, const std::vector<Host*>& hosts,
                const std::shared_ptr<StepDown::Epochs>& epochs) {
  const ProcessId self = watch.writer->process();
  for (Host* host : hosts) {
    if (!host->is_up() || host->process() == self) continue;
    const std::string node = Text(host->process());
    (*epochs)[node] = std::nullopt;
    watch.network->Call<VolumeEpoch>(
        self, host->process(), StepDown::kPollInterval,
        [host](const auto& answer) {
          answer(host->is_open() ? EpochShownBy(host) : VolumeEpoch());
        },
        [epochs, node](const absl::StatusOr<VolumeEpoch>& epoch) {
          if (epoch.ok()) (*epochs)[node] = *epoch;
        });
  }
}

void EndWriterRole(Sim* sim, ComputeHost* writer) {
  sim->Tell("the writer steps down");
  const uint32_t life = sim->loop.life(writer->process());
  sim->loop.After(absl::ZeroDuration(), kWorld, [sim, writer, life] {
    if (writer->is_up() && sim->loop.life(writer->process()) == life) writer->Kill();
  });
}

void PollWhileUnfit(const StepDownWatch& watch, const std::shared_ptr<UnfitPeriod>& period) {
  watch.writer->Do([writer = watch.writer, period] {
    writer->pages().WhenCurrent(
        StepDown::kSilentPolls * StepDown::kPollInterval,
        [period](const absl::Status& outcome) { period->is_confirmed |= outcome.ok(); });
  });
  const auto epochs = std::make_shared<StepDown::Epochs>();
  PollEpochs(watch, watch.computes, epochs);
  PollEpochs(watch, watch.readers, epochs);
  watch.sim->loop.After(StepDown::kPollInterval, watch.writer->process(), [watch, period, epochs] {
    if (!compute::IsUnfit(watch.writer->CanCommit())) return WatchForStepDown(watch);
    if (period->rule.IsDueAfter(*epochs, std::exchange(period->is_confirmed, false))) {
      return EndWriterRole(watch.sim, watch.writer);
    }
    PollWhileUnfit(watch, period);
  });
}

}  // namespace

void WatchForStepDown(const StepDownWatch& watch) {
  if (compute::IsUnfit(watch.writer->CanCommit())) {
    const UnfitPeriod period{StepDown(watch.writer->epoch(), /*may_lead_again=*/true)};
    return PollWhileUnfit(watch, std::make_shared<UnfitPeriod>(period));
  }
  watch.sim->loop.After(StepDown::kPollInterval, watch.writer->process(),
                        [watch] { WatchForStepDown(watch); });
}

}  // namespace sextant::simulation

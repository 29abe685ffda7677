// See step_down_watch.h.
#include "tests/simulation/compute/step_down_watch.h"

#include <memory>
#include <optional>

#include "compute-node/failover/failover.h"

namespace sextant::simulation {
namespace {

constexpr absl::Duration kStepDownPoll = absl::Seconds(1);

using ShownEpochs = std::vector<std::optional<VolumeEpoch>>;

VolumeEpoch EpochShownBy(ComputeHost* host) { return host->epoch(); }
VolumeEpoch EpochShownBy(ReaderHost* host) { return host->served()->epoch(); }

template <typename Host>
void PollEpochs(const StepDownWatch& watch, const std::vector<Host*>& hosts,
                const std::shared_ptr<ShownEpochs>& epochs) {
  const ProcessId self = watch.writer->process();
  for (Host* host : hosts) {
    if (!host->is_up() || host->process() == self) continue;
    epochs->emplace_back();
    watch.network->Call<VolumeEpoch>(
        self, host->process(), kStepDownPoll,
        [host](const auto& answer) {
          answer(host->is_open() ? EpochShownBy(host) : VolumeEpoch());
        },
        [epochs, index = epochs->size() - 1](const absl::StatusOr<VolumeEpoch>& epoch) {
          if (epoch.ok()) (*epochs)[index] = *epoch;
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

}  // namespace

void WatchForStepDown(const StepDownWatch& watch) {
  const auto epochs = std::make_shared<ShownEpochs>();
  if (compute::IsUnfit(watch.writer->CanCommit())) {
    PollEpochs(watch, watch.computes, epochs);
    PollEpochs(watch, watch.readers, epochs);
  }
  watch.sim->loop.After(kStepDownPoll, watch.writer->process(), [watch, epochs] {
    if (compute::IsUnfit(watch.writer->CanCommit()) &&
        compute::MustStepDown(watch.writer->epoch(), *epochs)) {
      return EndWriterRole(watch.sim, watch.writer);
    }
    WatchForStepDown(watch);
  });
}

}  // namespace sextant::simulation

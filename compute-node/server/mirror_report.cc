// See mirror_report.h.
#include "compute-node/server/mirror_report.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "compute-node/server/compute_metrics.h"
#include "compute-node/server/writer_report.h"

namespace sextant::server {
namespace {

constexpr absl::Duration kStandstill = absl::Seconds(5);
// The mirror learns of a copy's progress only every few seconds.
constexpr absl::Duration kCopyStandstill = absl::Seconds(30);

// Returns why nothing becomes durable in this region, or an empty text.
std::string CauseOfStandstill(const compute::VolumeStatus& volume,
                              const MirrorObservation& observed) {
  if (volume.phase == compute::VolumePhase::kWaiting && volume.opening_time >= kStandstill) {
    return Text("the mirror has been unable to open its volume for ",
                absl::ToInt64Seconds(volume.opening_time), " s: ", volume.detail);
  }
  if (IsBlocked(volume)) {
    return Text("the mirror has no write quorum: ", View(volume.verdict.message()));
  }
  if (observed.waited < kStandstill) return "";
  return Text("the log that has arrived has not become durable for ",
              absl::ToInt64Seconds(observed.waited), " s", observed.trouble.empty() ? "" : ": ",
              observed.trouble);
}

}  // namespace

void FillMirrorProgress(const compute::VolumeStatus& volume, const MirrorObservation& observed,
                        v1::MirrorProgress* progress) {
  if (const std::optional<absl::Duration> pause = observed.copy_pause) {
    progress->set_progress_seconds(absl::ToDoubleSeconds(*pause));
    progress->set_stands_still(*pause >= kCopyStandstill);
    // A copy has no write quorum by its nature, so that is a cause only when it has stopped.
    progress->set_trouble(
        progress->stands_still()
            ? Text("the copy of the volume has made no progress for ", absl::ToInt64Seconds(*pause),
                   " s", volume.verdict.ok() ? "" : ": ", View(volume.verdict.message()))
            : "the copy of the volume is making progress");
    return;
  }
  const std::string standstill = CauseOfStandstill(volume, observed);
  progress->set_stands_still(!standstill.empty());
  progress->set_trouble(standstill.empty() ? observed.trouble : standstill);
  if (!progress->trouble().empty() || volume.phase != compute::VolumePhase::kOpen) return;
  if (!observed.lag && observed.waited == absl::ZeroDuration()) return;
  progress->set_lag_ms(absl::ToDoubleMilliseconds(
      std::max(observed.lag.value_or(observed.waited), observed.waited)));
}

std::vector<prometheus::MetricFamily> MirrorMetrics(const v1::ComputeStatus& status) {
  const v1::MirrorProgress& mirror = status.mirror();
  const bool follows = rpc::IsOpen(status) && mirror.trouble().empty();
  std::vector<prometheus::MetricFamily> families = {
      Gauge("sextant_region_is_following",
            "1 while this region receives the log of another one and makes it durable", follows)};
  if (!mirror.has_lag_ms()) return families;
  families.push_back({"sextant_region_lag_seconds",
                      "Time from when the other region sends a commit until it is durable here",
                      prometheus::MetricType::Gauge,
                      {MetricValue(prometheus::MetricType::Gauge, mirror.lag_ms() / 1000)}});
  return families;
}

}  // namespace sextant::server

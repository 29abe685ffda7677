// See event_recorder.h.
#include "agent/server/event_recorder.h"

#include <spdlog/spdlog.h>

#include <utility>

#include "agent/core/records.h"
#include "common/base/status.h"
#include "common/rpc/logging.h"
#include "common/run/clock.h"

namespace sextant::fleet {
namespace {

constexpr absl::Duration kEventInterval = absl::Seconds(1);
// Every exchange between agents carries these.
constexpr int64_t kReportedEvents = 100;

}  // namespace

void EventRecorder::Start() {
  task_.Start("events", [this] { return Step(); });
}

void EventRecorder::AddNewest(MachineReport* own) const {
  const std::lock_guard lock(mutex_);
  own->mutable_events()->Add(newest_.begin(), newest_.end());
}

void EventRecorder::SetNewest(std::vector<FleetEvent> events) {
  const std::lock_guard lock(mutex_);
  newest_ = std::move(events);
}

absl::Duration EventRecorder::Step() {
  const FleetState state = exchanger_.State();
  if (!catalog_.Find(state) || IsPlan(state.stamp())) {
    is_current_ = false;
    if (PlacementOf(state) != nullptr) SetNewest({});
    return kEventInterval;
  }
  const absl::Status outcome = Record(state);
  if (std::exchange(is_current_, outcome.ok()) && !outcome.ok()) {
    spdlog::warn("events cannot be recorded for now{}", rpc::Fields("error", outcome));
  }
  return kEventInterval;
}

// The baseline is read each time, so that no event is lost or repeated after an unknown outcome.
absl::Status EventRecorder::Record(const FleetState& state) {
  CatalogStore& store = catalog_.store();
  if (!is_current_) RETURN_IF_ERROR(store.InitializeEvents());
  ASSIGN_OR_RETURN(const v1::EventBaseline before, store.ReadEventBaseline());
  v1::EventBaseline after = before;
  const std::vector<FleetEvent> events = DeriveEvents(state, run::WallTime(), &after);
  if (!AreEqual(before, after)) RETURN_IF_ERROR(store.AppendEvents(events, after));
  if (is_current_ && events.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::vector<FleetEvent> newest,
                   store.ReadEvents(absl::UnixEpoch(), kReportedEvents));
  SetNewest(std::move(newest));
  return absl::OkStatus();
}

}  // namespace sextant::fleet

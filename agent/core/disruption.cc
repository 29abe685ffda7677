// See disruption.h.
#include "agent/core/disruption.h"

#include "agent/core/reports.h"

namespace sextant::fleet {

absl::Status CheckMachineMayStop(const FleetState& state) {
  const v1::PlacementReport* const report = PlacementOf(state);
  if (report == nullptr || !report->has_missing_member()) {
    return absl::UnavailableError("no controller reports on the storage");
  }
  // A controller cannot report the loss of its own machine.
  for (const MachineReport& machine : state.machines()) {
    if (&machine.placement() == report &&
        absl::Milliseconds(machine.silence_ms()) > kLiveWithin / 2) {
      return absl::UnavailableError("the controller on " + machine.name() + " is silent");
    }
  }
  if (report->missing_member().empty()) return absl::OkStatus();
  return absl::UnavailableError(report->missing_member());
}

}  // namespace sextant::fleet

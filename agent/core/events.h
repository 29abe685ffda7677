// Events: what has changed in the catalog and the reports since the last event. Pure.
//
// No other part reports events. The baseline is stored with them, so a new controller also finds
// what has happened while there was none, such as the failure of its predecessor's machine.
#pragma once

#include <vector>

#include "absl/time/time.h"
#include "agent/core/reports.h"

namespace sextant::fleet {

using v1::FleetEvent;

// `state`: that of the controller. Brings `baseline` up to date. What is not observed now stays
// there as it is.
std::vector<FleetEvent> DeriveEvents(const FleetState& state, absl::Time now,
                                     v1::EventBaseline* baseline);

// The last events that any controller has reported, even one that is dead by now. The oldest is
// first.
std::vector<FleetEvent> ReportedEvents(const Reports& reports);

}  // namespace sextant::fleet

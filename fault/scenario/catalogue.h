// The parts of the catalogue of scenarios, and the plans that they share. Internal to scenario/.
#pragma once

#include <vector>

#include "fault/scenario/scenario.h"

namespace sextant::fault {

std::vector<Scenario> FailoverScenarios();
std::vector<Scenario> DiskScenarios();
std::vector<Scenario> PartialScenarios();
std::vector<Scenario> BinlogScenarios();
std::vector<Scenario> RegionScenarios();

Plan AzOutage(const Topology& topology, absl::Duration span, Prng* prng);
// The writer dies, and comes back.
Plan WriterKill(const Topology& topology, absl::Duration span, Prng* prng);
// The writer dies, and a reader takes its place.
Plan WriterKilled(const Topology& topology, absl::Duration span, Prng* prng);
// The writer is paused, and resumes after a reader has taken its place.
Plan WriterPaused(const Topology& topology, absl::Duration span, Prng* prng);
// With it all readers but one, and two of the six segments.
Plan ZoneLost(const Topology& topology, absl::Duration span, Prng* prng);
// One reader keeps four good members, and all else is drawn.
Plan DrawnWorld(const Topology& topology, absl::Duration span, Prng* prng);

}  // namespace sextant::fault

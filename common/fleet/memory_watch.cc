// See memory_watch.h.
#include "common/fleet/memory_watch.h"

#include "common/fleet/fleet_file.h"
#include "common/run/process_limits.h"

namespace sextant::fleet {

std::unique_ptr<FileWatch> WatchMemoryShares(const std::string& fleet_file,
                                             const std::function<void(const MemoryShares&)>& use) {
  const MemoryShares alone = SharesOfLoneNode(run::MemoryLimit());
  use(ReadFleetFile(fleet_file).value_or(FleetFile()).memory.value_or(alone));
  if (fleet_file.empty()) return nullptr;
  auto watch = std::make_unique<FileWatch>(fleet_file, [use, alone](const std::string& text) {
    if (const auto file = ParseFleetFile(text); file.ok()) use(file->memory.value_or(alone));
    return absl::OkStatus();  // The watch of the node's peers reports a bad file.
  });
  watch->Start();
  return watch;
}

}  // namespace sextant::fleet

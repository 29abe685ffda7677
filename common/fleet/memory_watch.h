// How a node follows its share of the machine's memory, which changes as other nodes come and go.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "common/fleet/file_watch.h"
#include "common/fleet/memory_shares.h"

namespace sextant::fleet {

// Calls `use` at once, and again whenever the fleet file changes, while the result lives. The path
// may be empty.
[[nodiscard]] std::unique_ptr<FileWatch> WatchMemoryShares(
    const std::string& fleet_file, const std::function<void(const MemoryShares&)>& use);

}  // namespace sextant::fleet

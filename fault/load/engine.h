// The example engine (examples/engine) as a Load's clients use it: registers in a B+tree of pages,
// on the log service.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "fault/load/store_client.h"

namespace sextant::fault {

// The store that begins at page `first_page`, made where there is none. `endpoints`: of compute
// nodes.
std::unique_ptr<RegisterStore> OpenEngine(std::vector<std::string> endpoints, uint64_t first_page);

}  // namespace sextant::fault

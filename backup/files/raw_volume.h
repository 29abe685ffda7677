// Makes a new volume raw (common/raw/layout.h).
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace sextant::backup {

// `endpoints`: of its compute nodes. It is no error if the volume is raw already.
// FAILED_PRECONDITION: something was written to it.
absl::Status MakeRawVolume(const std::vector<std::string>& endpoints);

}  // namespace sextant::backup

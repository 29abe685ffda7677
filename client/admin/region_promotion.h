// Makes another region write.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/admin/region_views.h"
#include "common/run/deadline.h"

namespace sextant::admin {

struct RegionPromotion {
  std::string region;        // that is to write
  bool is_forced = false;    // without the one that writes, which is lost
  uint64_t above_epoch = 0;  // besides those that the regions show
  run::Deadline deadline;
  std::function<void(const std::string&)> say = [](const std::string&) {};  // a line for people
};

// Returns once it writes. Its view from before: if forced, it has every commit up to the VDL there,
// and what was answered elsewhere after that may be lost. The same again goes on with one that was
// interrupted. A planned promotion leaves the writer alone unless the target is ready, and lets the
// old region write again if the target fails before it was asked to write. `addresses`: of compute
// nodes of any region.
absl::StatusOr<RegionView> PromoteRegion(const std::vector<std::string>& addresses,
                                         const RegionPromotion& promotion);

}  // namespace sextant::admin

// The members of a volume's protection groups, as `sextant segment status` prints them. Pure.
#pragma once

#include <string>
#include <vector>

#include "client/admin/cluster_status.h"

namespace sextant::cli {

// A line for each group, followed by its `changes`.
std::string DrawGroups(const v1::ComputeStatus& writer,
                       const std::vector<admin::ChangeView>& changes);
// The same, but groups that are not changing share one line if they have the same members.
std::string DrawGroupsByCopyset(const v1::ComputeStatus& writer,
                                const std::vector<admin::ChangeView>& changes);

}  // namespace sextant::cli

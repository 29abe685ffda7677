// The regions of a database as `sextant region list` and `cluster status` show them.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "client/admin/region_views.h"

namespace sextant::cli {

// Of compute nodes that `options` leads to, in one region or several.
absl::StatusOr<std::vector<std::string>> AddressesInRegions(const GlobalOptions& options);

// What all regions do that `options` leads to. UNAVAILABLE: no endpoint answers.
absl::StatusOr<admin::RegionViews> RegionsOf(const GlobalOptions& options);

// As a table or JSON, as `options` has it. `is_one_of_many`: JSON on one line.
std::string TextOf(const admin::RegionViews& regions, const GlobalOptions& options,
                   bool is_one_of_many = false);

}  // namespace sextant::cli

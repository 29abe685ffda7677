// What people see of regions besides what they do, for `region list`, `cluster status` and the
// console. Pure: asks nobody.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>

#include "client/admin/region_views.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::admin {

// Members that stream in the protection group that has the fewest, as the node has it; nullopt: it
// does not know.
std::optional<int> StreamingMembers(const v1::ComputeStatus& status);

// The way there and back to each other region in ms, as the node measures it; nullopt: it does not
// reach it.
using RoundTripsOfNode = std::map<std::string, std::optional<double>>;
RoundTripsOfNode RoundTripsFrom(const v1::ComputeStatus& status);

nlohmann::ordered_json RegionsJson(const RegionViews& views);
nlohmann::ordered_json RoundTripsJson(const RoundTripsOfNode& distances);

}  // namespace sextant::admin

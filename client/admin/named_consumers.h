// The consumers for which a writer keeps the log, as the status and `sextant consumer` show them.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "sextant/v1/compute.pb.h"

namespace sextant::admin {

// One line, which begins with the name.
std::string NamedConsumerText(const v1::NamedConsumers::Consumer& consumer);
// Null: the node does not say.
nlohmann::ordered_json NamedConsumersJson(const v1::ComputeStatus& writer);

}  // namespace sextant::admin

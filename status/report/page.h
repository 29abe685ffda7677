// Writes a report as one HTML file that needs no network. The scripts are in page/.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace sextant::report {

// The first sextant-report-N that is free in the current folder. It is created, so that runs at the
// same time get different ones. If that fails, so does the first write.
std::string NewFolderName();

// `script`, such as "bench.js", draws the page from `data`.
absl::Status WritePage(const std::string& path, std::string_view script,
                       const nlohmann::ordered_json& data);

}  // namespace sextant::report

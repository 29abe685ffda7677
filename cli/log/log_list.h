// `sextant log list`: logs and their cursors as tables and as JSON. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "client/record_logs.h"

namespace sextant::cli {

std::string LogTables(const std::vector<client::LogFacts>& logs);
nlohmann::ordered_json LogsJson(const std::vector<client::LogFacts>& logs);

}  // namespace sextant::cli

// Configuration files: YAML whose keys are long flag names. All programs read them with this.
//
// A map nests, so `metrics: {listen: ...}` is the key `metrics-listen`. A list gives a key several
// values.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace sextant::rpc {

struct ConfigEntry {
  std::string key;
  std::vector<std::string> values;  // none if nothing follows the key
  int line = 0;
};

// INVALID_ARGUMENT: it is not one YAML map, or a key is repeated.
absl::StatusOr<std::vector<ConfigEntry>> ParseConfig(std::string text);

// The variable that overrides a key: SEXTANT_METRICS_LISTEN for `metrics-listen`.
std::string EnvironmentName(const std::string& key);

}  // namespace sextant::rpc

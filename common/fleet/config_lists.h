// ConfigLists: the lists of nodes that a server reloads from its configuration file (--config).
//
// The command line and the environment override the file, so a list that they set stays as it is.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace sextant::fleet {

class ConfigLists {
 public:
  using Lists = std::map<std::string, std::vector<std::string>>;  // by key

  // `in_use`: the lists that the server has started with. `path` may be empty.
  ConfigLists(const std::string& path, Lists in_use);

  // False if there is no file, or it cannot be read a second time, like a pipe.
  bool can_change() const { return !reloaded_.empty(); }
  // All lists, with a new text of the file. INVALID_ARGUMENT: it is no configuration.
  absl::StatusOr<Lists> Parse(const std::string& text) const;

 private:
  const Lists at_start_;
  std::set<std::string> reloaded_;  // keys
};

}  // namespace sextant::fleet

// ConsoleNode: the seam behind the console. A compute node tells of its cluster there.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"

namespace sextant::frontend {

// Thread-safe; nothing blocks. Callbacks come on any thread, perhaps within the call.
class ConsoleNode {
 public:
  virtual ~ConsoleNode() = default;
  // Gives the JSON of GET /console/status (docs/reference/http.md), with what went on after
  // `since_ms`. `authorization`: the viewer's header, for other nodes.
  virtual void Look(uint64_t since_ms, std::string authorization,
                    std::function<void(std::string)> done) = 0;
  // Makes a compute node lead. Gives what may be lost by it, mostly nothing. NOT_FOUND: there is
  // none of that name.
  virtual void Promote(std::string node, std::string authorization,
                       std::function<void(absl::StatusOr<std::string>)> done) = 0;
};

}  // namespace sextant::frontend

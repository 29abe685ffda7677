// EdgeRegions: tells Regions where the compute nodes of `main` are. They come from --region, or
// else from the fleet file or the file of --databases, which are reloaded when they change. So is
// --region in the file of --config.
//
// Thread-safety: Start and Stop from one thread.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/fleet/file_watch.h"
#include "edge-node/regions/regions.h"
#include "edge-node/server/edge_flags.h"

namespace sextant::edge {

class EdgeRegions {
 public:
  // Both outlive it.
  EdgeRegions(const EdgeFlags* flags, Regions* regions) : flags_(*flags), regions_(*regions) {}

  // Returns the names of the first regions, whose nodes were asked once. INVALID_ARGUMENT: the file
  // cannot be used.
  absl::StatusOr<std::set<std::string>> Start();
  void Stop() { watch_ = nullptr; }

 private:
  using Parse = std::function<absl::StatusOr<std::vector<NamedRegion>>(const std::string& text)>;

  void Watch(const std::string& path, Parse parse);
  void Apply(const std::vector<NamedRegion>& listed);

  const EdgeFlags& flags_;
  Regions& regions_;
  std::set<std::string> names_;              // as last listed
  std::unique_ptr<fleet::FileWatch> watch_;  // last: its thread uses all of the above
};

}  // namespace sextant::edge

// See fleet_file_source.h.
#include "tests/simulation/placement/fleet_file_source.h"

namespace sextant::simulation {

compute::NodeSource::Change NamesIn(const FleetListing& file,
                                    const std::vector<StorageHost*>& nodes) {
  compute::NodeSource::Change names;
  for (const NodeNo node : file.nodes) names.listed.push_back(nodes[node]->member().node);
  for (const NodeNo node : file.holders) names.holders.insert(nodes[node]->member().node);
  return names;
}

std::optional<compute::NodeSource::Change> FleetFileSource::TakeChange() {
  if (file_ == taken_) return std::nullopt;
  taken_ = file_;
  Change change = NamesIn(file_, nodes_);
  for (const NodeNo node : file_.nodes) {
    if (!made_.insert(node).second) continue;
    change.added.push_back({nodes_[node]->member(), make_peer_(node)});
  }
  return change;
}

}  // namespace sextant::simulation

// A World is the surroundings of a cluster for some time: the state of each link and storage node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/base/prng.h"

namespace sextant::simulation {

// Machines are numbered with the storage nodes first, and then the compute nodes.
struct World {
  enum class Member { kGood, kFull, kHung, kDown, kBehind, kEmpty };
  struct Link {  // in one direction
    bool is_cut = false;
    absl::Duration delay;
    uint64_t bytes_per_second = 0;  // as in LinkPlan
  };

  static World Healthy(size_t storage_nodes, size_t machines);
  // `zones` has the zone of each machine. At most two disks are empty, so that no commit is lost.
  static World Draw(size_t storage_nodes, const std::vector<int>& zones, Prng* rng);

  // Each link from a compute node to a storage node then takes up to a second for one page.
  void LimitBandwidth(Prng* rng);

  bool Connects(size_t one, size_t other) const {
    return !links[one][other].is_cut && !links[other][one].is_cut;
  }
  absl::Duration LongestRoundTrip() const;
  std::string Describe() const;

  std::vector<Member> members;
  std::vector<std::vector<Link>> links;  // by sender and receiver
};

}  // namespace sextant::simulation

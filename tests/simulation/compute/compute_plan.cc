// See compute_plan.h.
#include "tests/simulation/compute/compute_plan.h"

#include <utility>

namespace sextant::simulation {

compute::WriterVolumeOptions VolumeOptions(const ComputePlan& plan,
                                           std::vector<volume::Member> nodes) {
  compute::WriterVolumeOptions options;
  options.nodes = std::move(nodes);
  options.writer = plan.writer;
  options.recovery = plan.recovery;
  options.fetch = FetchOptions(plan);
  options.page_cache_bytes = plan.cache_bytes;
  // Which pages share a shard must not depend on where memory lies.
  options.page_cache_shards = 1;
  options.redo_ring_bytes = plan.redo_ring_bytes;
  options.mtr_limits = plan.mtr_limits;
  options.followers = plan.followers;
  options.busy_feed_interval = options.feed_interval;  // the network already delays messages
  options.tick = plan.tick;
  options.opening_retry = plan.opening_retry;
  options.read_point_grace = plan.read_point_grace;
  options.replace_after = plan.replace_after;
  options.replace_lost_after = plan.replace_lost_after;
  return options;
}

}  // namespace sextant::simulation

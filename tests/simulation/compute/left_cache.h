// The cache of a role that ends goes to whichever role starts next, even in another process or
// region. Writers thus get the caches of promoted readers, of readers that are far behind, and of
// writers whose last commits are annulled.
#pragma once

#include <memory>
#include <utility>

#include "compute-node/pages/cache_handover.h"
#include "tests/simulation/engine/sim.h"

namespace sextant::simulation {

// A reader's cache waits for a writer, because only a writer keeps its versions.
inline bool AwaitsWriter(const Sim& sim) {
  return sim.left_cache != nullptr && sim.left_cache->current_at;
}

inline void LeaveCache(Sim* sim, compute::CacheHandover cache) {
  if (cache.current_at || !AwaitsWriter(*sim))
    sim->left_cache = std::make_shared<compute::CacheHandover>(std::move(cache));
}

inline compute::CacheHandover TakeLeftCache(Sim* sim) {
  return sim->left_cache != nullptr ? *std::exchange(sim->left_cache, nullptr)
                                    : compute::CacheHandover();
}

}  // namespace sextant::simulation

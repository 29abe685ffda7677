// A limit on the size of each page cache of this process, besides that cache's own.
//
// It may change at any time. A cache that is above it shrinks as it takes further pages.
#pragma once

#include <atomic>
#include <cstdint>

namespace sextant::compute {

inline std::atomic<uint64_t> page_cache_limit = UINT64_MAX;

}  // namespace sextant::compute

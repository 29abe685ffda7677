// What the tests of the page cache have in common.
#pragma once

#include <cstdint>

#include "common/file/scratch.h"
#include "compute-node/pages/page_cache.h"
#include "compute-node/pages/page_volume.h"

namespace sextant::compute {

inline constexpr PageNo kPage{7};
inline constexpr uint64_t kMiss = UINT64_MAX;
inline uint64_t LsnOf(const PageRef& page) { return page ? page->lsn.value() : kMiss; }

// A page file for `pages` pages of 512 bytes, which writes each page as soon as it can.
inline PageFileOptions FileOf(uint64_t pages) {
  return {.bytes = pages * 512, .folder = file::ScratchFolder(), .batch_pages = 1};
}

}  // namespace sextant::compute

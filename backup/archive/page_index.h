// PageIndex: what a snapshot of a volume's pages consists of. Core.
//
// A chunk that has not changed since the snapshot before is not stored again: its name is of that
// one's folder. Only snapshots of one writer share chunks, so that a writer that was succeeded and
// does not know it yet deletes nothing that its successor needs.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace sextant::backup {

using Digest = std::array<uint8_t, 32>;  // SHA-256

struct PageChunk {
  std::string name;
  Digest digest;        // of the pages
  uint64_t number = 0;  // in a sparse index: it has the used pages of this stretch of the volume
  bool operator==(const PageChunk&) const = default;
};

struct PageIndex {
  uint32_t page_bytes = 0;
  // Those of the database. What lies behind its end comes whole with the log, where it is needed.
  uint64_t pages = 0;
  uint64_t pages_in_chunk = 0;  // fewer in the last
  std::vector<PageChunk> chunks;
  // It has the whole volume, and `pages` counts those that are in use. Its chunks hold numbered
  // pages (numbered_page.h), and a stretch of `pages_in_chunk` unused pages has none.
  bool is_sparse = false;

  // The snapshot tells the content of all pages before this one.
  uint64_t end() const { return is_sparse ? UINT64_MAX : pages; }
  uint64_t PagesIn(size_t chunk) const;
  uint64_t bytes() const { return pages * page_bytes; }
};

std::string EncodePageIndex(const PageIndex& index);
// DATA_LOSS: it is damaged. UNIMPLEMENTED: it is of a later release.
absl::StatusOr<PageIndex> DecodePageIndex(std::string_view bytes);

}  // namespace sextant::backup

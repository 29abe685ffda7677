// See page_index.h.
#include "backup/archive/page_index.h"

#include <algorithm>
#include <cstring>

#include "common/base/coding.h"

namespace sextant::backup {

uint64_t PageIndex::PagesIn(size_t piece) const {
  return std::min(pages_in_piece, pages - piece * pages_in_piece);
}

std::string EncodePageIndex(const PageIndex& index) {
  std::string out;
  PutVarint(&out, index.page_bytes);
  PutVarint(&out, index.pages);
  PutVarint(&out, index.pages_in_piece);
  for (const PagePiece& piece : index.pieces) {
    PutVarint(&out, piece.name.size());
    out += piece.name;
    out.append(reinterpret_cast<const char*>(piece.digest.data()), piece.digest.size());
  }
  return out;
}

absl::StatusOr<PageIndex> DecodePageIndex(std::string_view bytes) {
  const absl::Status damaged = absl::DataLossError("the index of a snapshot is damaged");
  PageIndex index;
  uint64_t page_bytes = 0;
  if (!GetVarint(&bytes, &page_bytes) || !GetVarint(&bytes, &index.pages) ||
      !GetVarint(&bytes, &index.pages_in_piece)) {
    return damaged;
  }
  index.page_bytes = static_cast<uint32_t>(page_bytes);
  while (!bytes.empty()) {
    uint64_t size = 0;
    std::string_view name, digest;
    PagePiece piece;
    if (!GetVarint(&bytes, &size) || !GetBytes(&bytes, size, &name) ||
        !GetBytes(&bytes, piece.digest.size(), &digest)) {
      return damaged;
    }
    piece.name = std::string(name);
    std::memcpy(piece.digest.data(), digest.data(), digest.size());
    index.pieces.push_back(std::move(piece));
  }
  const uint64_t pieces = index.pages_in_piece == 0
                              ? 0
                              : (index.pages + index.pages_in_piece - 1) / index.pages_in_piece;
  if (index.page_bytes == 0 || pieces != index.pieces.size() || (pieces == 0 && index.pages > 0)) {
    return damaged;
  }
  return index;
}

}  // namespace sextant::backup

// See page_index.h.
#include "backup/archive/page_index.h"

#include <algorithm>
#include <cstring>

#include "common/base/coding.h"

namespace sextant::backup {
namespace {

// A sparse index begins with a zero, which is no page size, then this and the number of chunks.
constexpr uint64_t kSparseIndexFormat = 2;

}  // namespace

uint64_t PageIndex::PagesIn(size_t chunk) const {
  return std::min(pages_in_chunk, pages - chunk * pages_in_chunk);
}

std::string EncodePageIndex(const PageIndex& index) {
  std::string out;
  if (index.is_sparse) {
    PutVarint(&out, 0);
    PutVarint(&out, kSparseIndexFormat);
    PutVarint(&out, index.chunks.size());
  }
  PutVarint(&out, index.page_bytes);
  PutVarint(&out, index.pages);
  PutVarint(&out, index.pages_in_chunk);
  for (const PageChunk& chunk : index.chunks) {
    if (index.is_sparse) PutVarint(&out, chunk.number);
    PutSized(&out, chunk.name);
    out.append(reinterpret_cast<const char*>(chunk.digest.data()), chunk.digest.size());
  }
  return out;
}

absl::StatusOr<PageIndex> DecodePageIndex(std::string_view bytes) {
  const absl::Status damaged = absl::DataLossError("the index of a snapshot is damaged");
  PageIndex index;
  uint64_t page_bytes = 0, format = 0, chunks = 0;
  index.is_sparse = bytes.starts_with('\0');
  if (index.is_sparse) {
    bytes.remove_prefix(1);
    if (!GetVarint(&bytes, &format) || !GetVarint(&bytes, &chunks)) return damaged;
    if (format != kSparseIndexFormat) {
      return absl::UnimplementedError("the index of a snapshot was written by a later release");
    }
  }
  if (!GetVarint(&bytes, &page_bytes) || !GetVarint(&bytes, &index.pages) ||
      !GetVarint(&bytes, &index.pages_in_chunk)) {
    return damaged;
  }
  index.page_bytes = static_cast<uint32_t>(page_bytes);
  while (!bytes.empty()) {
    std::string_view name, digest;
    PageChunk chunk;
    if (index.is_sparse && !GetVarint(&bytes, &chunk.number)) return damaged;
    if (!GetSized(&bytes, &name) || !GetBytes(&bytes, chunk.digest.size(), &digest)) return damaged;
    chunk.name = std::string(name);
    std::memcpy(chunk.digest.data(), digest.data(), digest.size());
    index.chunks.push_back(std::move(chunk));
  }
  if (!index.is_sparse && index.pages_in_chunk > 0) {
    chunks = (index.pages + index.pages_in_chunk - 1) / index.pages_in_chunk;
  }
  if (index.page_bytes == 0 || chunks != index.chunks.size() || (chunks == 0 && index.pages > 0)) {
    return damaged;
  }
  return index;
}

}  // namespace sextant::backup

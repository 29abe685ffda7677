// See journal_file.h.
#include "compute-node/sql/journal_file.h"

#include <algorithm>
#include <array>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "compute-node/sql/write_overlay.h"
#include "sql/session/memory_budget.h"
#include "sql/sqlite/temp_file.h"

namespace sextant::sql {
namespace {

// SQLite leaves no gaps in a journal. Results are SQLite codes.
class JournalFile {
 public:
  // A journal is a little larger than its pages, and must not spill before they do.
  JournalFile(uint64_t spill_bytes, WriteOverlay* overlay)
      : max_memory_bytes_(spill_bytes + spill_bytes / 8), overlay_(overlay) {}

  int Write(std::string_view bytes, uint64_t at) {
    const uint64_t end = at + bytes.size();
    while (file_ == nullptr && memory_.bytes() < end) {
      if (const int rc = Grow(); rc != SQLITE_OK) return rc;
    }
    while (!bytes.empty() && at < memory_.bytes()) {
      const std::span<char> part = MemoryAt(at, bytes.size());
      bytes.remove_prefix(bytes.copy(part.data(), part.size()));
      at += part.size();
    }
    const int rc = bytes.empty() ? SQLITE_OK : file_->Write(at - memory_.bytes(), bytes);
    if (rc == SQLITE_OK) size_ = std::max(size_, end);
    return rc;
  }

  int Read(std::span<char> to, uint64_t at) {
    if (at + to.size() > size_) {
      std::ranges::fill(to, '\0');
      return SQLITE_IOERR_SHORT_READ;
    }
    while (!to.empty() && at < memory_.bytes()) {
      const std::span<char> part = MemoryAt(at, to.size());
      std::ranges::copy(part, to.data());
      to = to.subspan(part.size());
      at += part.size();
    }
    if (to.empty()) return SQLITE_OK;
    std::string rest(to.size(), '\0');
    const int rc = file_->Read(at - memory_.bytes(), &rest);
    std::ranges::copy(rest, to.data());
    return rc;
  }

  int Truncate(uint64_t bytes) {
    size_ = std::min(size_, bytes);
    return SQLITE_OK;
  }

  // SQLite asks only before it plays back the whole journal. No other call precedes a rollback.
  int Size(sqlite3_int64* bytes) {
    if (overlay_ != nullptr) overlay_->BeginRollback();
    *bytes = static_cast<sqlite3_int64>(size_);
    return SQLITE_OK;
  }

 private:
  static constexpr size_t kChunkBytes = MemoryReservation::kUncountedBytes;
  using Chunk = std::array<char, kChunkBytes>;

  std::span<char> MemoryAt(uint64_t at, size_t most) {
    const size_t within = at % kChunkBytes;
    return {chunks_[at / kChunkBytes]->data() + within, std::min(most, kChunkBytes - within)};
  }

  int Grow() {
    const size_t held = memory_.bytes();
    const bool may_grow = held == 0 || held < std::min(max_memory_bytes_, MemoryShare(held));
    if (may_grow && memory_.Grow(kChunkBytes).ok()) {
      chunks_.push_back(std::make_unique_for_overwrite<Chunk>());
      if (overlay_ != nullptr) overlay_->SetJournalMemory(memory_.bytes());
      return SQLITE_OK;
    }
    auto file = std::make_unique<SharedTempFile>();
    const int rc = file->Create();
    if (rc == SQLITE_OK) file_ = std::move(file);
    return rc;
  }

  const uint64_t max_memory_bytes_;
  WriteOverlay* const overlay_;
  uint64_t size_ = 0;
  std::vector<std::unique_ptr<Chunk>> chunks_;
  MemoryReservation memory_;              // This is the size of all chunks.
  std::unique_ptr<SharedTempFile> file_;  // It holds the bytes behind the chunks.
};

struct JournalHandle {
  sqlite3_file base;
  JournalFile* journal;
};

JournalFile*& JournalOf(sqlite3_file* handle) {
  return reinterpret_cast<JournalHandle*>(handle)->journal;
}

// SQLite takes no locks on a journal.
const sqlite3_io_methods kJournalMethods = {
    .iVersion = 1,
    .xClose =
        [](sqlite3_file* f) {
          delete JournalOf(f);
          return SQLITE_OK;
        },
    .xRead =
        [](sqlite3_file* f, void* to, int n, sqlite3_int64 at) {
          return JournalOf(f)->Read(std::span(static_cast<char*>(to), n), at);
        },
    .xWrite =
        [](sqlite3_file* f, const void* from, int n, sqlite3_int64 at) {
          return JournalOf(f)->Write(std::string_view(static_cast<const char*>(from), n), at);
        },
    .xTruncate = [](sqlite3_file* f, sqlite3_int64 bytes) { return JournalOf(f)->Truncate(bytes); },
    .xSync = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xFileSize = [](sqlite3_file* f, sqlite3_int64* bytes) { return JournalOf(f)->Size(bytes); },
    .xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; },
};

}  // namespace

void OpenJournalFile(sqlite3_file* handle, uint64_t spill_bytes, WriteOverlay* overlay) {
  JournalOf(handle) = new JournalFile(spill_bytes, overlay);
  handle->pMethods = &kJournalMethods;
}

}  // namespace sextant::sql

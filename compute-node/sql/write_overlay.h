// WriteOverlay: the pages that a connection's write transaction has changed and not yet published.
//
// Private to one connection. SQLite writes whole pages at commit, and earlier if its cache spills.
// They stay here until the transaction ends: page one and as many as the limits allow in memory,
// and the others in a temporary file.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "common/base/ids.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/sql/space/page_set.h"
#include "compute-node/sql/space/transaction_limits.h"

namespace sextant::sql {

class SharedTempFile;

class WriteOverlay {
 public:
  WriteOverlay();
  ~WriteOverlay();

  void SetLimits(const TransactionLimits& limits) { limits_ = limits; }
  const TransactionLimits& limits() const { return limits_; }

  bool is_open() const { return is_open_; }
  // Whether any page was written since Open().
  bool is_empty() const { return page_count() == 0; }
  uint64_t page_count() const { return pages_.size() + slots_.size(); }
  bool is_large() const { return page_count() * page_bytes_ > limits_.large_bytes(); }
  bool is_rolling_back() const { return is_rolling_back_; }
  // Length of the database as this transaction sees it.
  uint64_t size_pages() const { return size_pages_; }

  void Open(uint64_t size_pages);
  // Returns a SQLite code. Only a page that goes to the file can fail.
  int Put(PageNo page, std::string_view bytes);
  // Forgets pages at or beyond `size_pages`.
  void Truncate(uint64_t size_pages);
  // ROLLBACK TO can leave spilled pages behind the end, and SQLite truncates only after its sync.
  void ForgetPagesBehindEnd();
  // SQLite is about to write the old pages back. The volume has them, so only page one is kept, for
  // its change counter. A rollback thus needs no space.
  void BeginRollback();
  void Drop();

  bool Has(PageNo page) const { return pages_.contains(page) || slots_.contains(page); }
  // Whether the page is written or new. SQLite does not write a page that it adds and frees, but
  // may read it again. The volume may end before it.
  bool Covers(PageNo page) const { return is_open_ && (page.value() >= old_pages_ || Has(page)); }
  PageSet Pages() const;
  // The whole page as last written, or zeros.
  absl::StatusOr<std::string> Read(PageNo page) const;
  // The same without a copy, or null. The page must not be in the file.
  const std::string* Find(PageNo page) const;
  // A written page of which `wanted` holds.
  absl::StatusOr<std::optional<PageNo>> FindIf(
      const std::function<bool(PageNo, std::string_view)>& wanted) const;
  // The version that it was made on; null if it is not written, or its base is not resolved.
  compute::PageRef BaseOf(PageNo page) const;

  // Whether memory would hold all pages, their bases and so much redo. That of the journal counts
  // as free, because SQLite closes it before the append.
  bool FitsMemory(uint64_t redo_bytes) const;
  void SetJournalMemory(uint64_t bytes) { journal_bytes_ = bytes; }
  // Reads the head versions that the pages were made on, each with `read`; misses are fetched side
  // by side. `read` is also told the redo of the pages before, so that it can give up early. If the
  // database has shrunk, this prepares its truncation note. Spilled pages return to memory.
  using ReadBase = std::function<absl::StatusOr<compute::PageRef>(PageNo, uint64_t redo_bytes)>;
  absl::Status ResolveBases(compute::PageVolume& volume, const compute::ReadView& head,
                            const ReadBase& read);
  void ForgetBases();

  // What an append would carry, once bases are resolved.
  struct Redo {
    uint64_t bytes = 0;
    std::vector<PageNo> pages;
  };
  Redo Estimate() const;
  // Bases must be resolved here, too.
  compute::RoomUse UseOfRoom() const;

  // Hands out the changed pages in page order; empty when none differs from its base. Bases must be
  // resolved. The overlay is closed.
  std::vector<compute::PageWrite> Take();
  // The same, but the overlay stays as it is.
  std::vector<compute::PageWrite> Copy() const;

 private:
  struct Entry {
    compute::PageRef base;
    std::string after;
    uint64_t redo_bytes = 0;  // It is known with the base.
  };

  bool is_spilled() const { return !slots_.empty(); }
  std::vector<PageNo> SortedPagesInMemory() const;
  bool HasMemoryForAPage() const;
  void CountMemory();
  int PutInFile(PageNo page, std::string_view bytes);
  absl::Status Load(PageNo page);

  TransactionLimits limits_;
  bool is_open_ = false, is_rolling_back_ = false;
  size_t page_bytes_ = 0;
  uint64_t old_pages_ = 0;  // The database had this length at Open().
  uint64_t size_pages_ = 0;
  absl::flat_hash_map<PageNo, Entry> pages_;
  MemoryReservation memory_;                 // It counts what they have beyond SQLite's cache.
  absl::btree_map<PageNo, uint64_t> slots_;  // The other pages have these offsets in the file.
  std::unique_ptr<SharedTempFile> file_;
  uint64_t file_bytes_ = 0, journal_bytes_ = 0;
  std::vector<compute::PageWrite> truncation_note_;  // behind the end, so SQLite never sees it
};

}  // namespace sextant::sql

// Lookahead: decides which pages a connection fetches before SQLite reads them.
//
// It prefetches for scans (sql/sqlite/scan_tracker.h), and runs a scout (scout.h) for a statement
// that keeps missing other pages. lookahead.cc explains when and how much.
//
// Thread-safety: none; it belongs to one connection.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/sql/scout/scout.h"
#include "compute-node/sql/statement_watch.h"
#include "sql/sqlite/scan_tracker.h"

namespace sextant::sql {

class Lookahead {
 public:
  // `costs` are those of the running statement, with its earlier attempts.
  Lookahead(compute::PageVolume* volume, ScoutPool* scouts, const PageCosts* costs,
            std::function<bool()> is_cancelled);

  // --- Around each statement (lookahead_scope.h).
  // `describe` copies the statement for a scout. A statement without this call is not scouted.
  void BeginStatement(std::function<ScoutedStatement()> describe) {
    describe_ = std::move(describe);
  }
  void EndStatement();

  // --- Around each read of SQLite. `end` is the page after the last one of the database.
  void BeforeRead(const compute::ReadView& view, PageNo page, bool is_missing, PageNo end,
                  bool is_writing);
  // The statement is about to wait for that page.
  void BeforeWait(compute::ReadView& view, PageNo page);
  // `at` is the read point.
  void AfterRead(PageNo page, Lsn at, const compute::PageRef& read) {
    scans_.AfterRead(page, read);
    if (scans_.is_idle() && describe_ != nullptr && IsInteriorPage(read->bytes))
      HoldRecent(page, at, read);
  }
  // Returns an interior page that a long statement without misses has read lately, or null.
  compute::PageRef FindHeld(PageNo page, Lsn at) const {
    return scans_.is_idle() ? Held(page, at) : nullptr;
  }

  // --- For a write that gives up the write lock at a miss.
  // Keeps the running statement beyond its end, until Forget, so that ScoutWrite can run it.
  void Keep();
  void Forget();
  // Adds the costs of an earlier statement of the request, because they all have one share.
  void AddTakenCosts(const PageCosts& taken);
  void EndRequest() { taken_ = {}; }
  // Whether the pages that the request has fetched so far fit its share of the cache.
  bool HasRoom() const { return taken_.fetched_pages + costs_.fetched_pages < share_; }
  // Returns the further pages that the kept statement needs, as far as one run can tell.
  ScoutReport ScoutWrite(const compute::ReadView& view, const std::function<bool()>& is_cancelled);

 private:
  struct HeldNode {
    Lsn at;  // The image is valid at this read point.
    compute::PageRef image;
  };

  // The state of the scouting for one statement.
  struct Progress {
    std::optional<ScoutedStatement> statement;  // It is copied when a scout first needs it.
    // These pages were requested for the statement. The value is true if a scout has found the
    // page, and the statement has yet to read it.
    absl::flat_hash_map<PageNo, bool> asked;
    std::optional<PageNo> awaited;  // The statement waits for this page while the scout runs.
    uint64_t misses = 0;            // It counts the missed pages that nothing had predicted.
    uint64_t used_hints = 0;        // It counts the scouts' pages that the statement has read.
    uint64_t scouts_at = 0;         // No scout runs until `misses` exceeds it.
    bool is_kept = false;           // See Keep.
  };

  bool MayScout() const;
  compute::PageRef Held(PageNo page, Lsn at) const {
    const auto node = held_.find(page);
    return node != held_.end() && node->second.at == at ? node->second.image : nullptr;
  }
  void HoldRecent(PageNo page, Lsn at, const compute::PageRef& image);
  compute::PageRef Peek(const compute::ReadView& view, PageNo page);
  ScoutReport RunScout(const compute::ReadView& view, uint64_t max_pages,
                       const std::function<bool()>& is_cancelled);

  compute::PageVolume& volume_;
  ScoutPool& scouts_;
  const PageCosts& costs_;
  PageCosts taken_;
  const std::function<bool()> is_cancelled_;
  const uint64_t share_;  // It is in pages.
  ScanTracker scans_;
  absl::flat_hash_map<PageNo, HeldNode> held_;  // The running statement holds these interior pages.
  std::function<ScoutedStatement()> describe_;  // the running statement
  Progress progress_;
  bool writes_miss_much_ = false;  // The scout of the last write has found several pages.
};

}  // namespace sextant::sql

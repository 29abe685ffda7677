// Lookahead: decides which pages a connection fetches before SQLite reads them.
//
// A scan is followed by its tree (sql/sqlite/scan_tracker.h). A statement that keeps missing other
// pages is scouted (scout.h), and each run gets one level deeper.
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

  // --- Around each statement (lookahead_scope.h). One without `describe` is not scouted.
  void BeginStatement(std::function<ScoutedStatement()> describe) {
    describe_ = std::move(describe);
  }
  void EndStatement();

  // --- Around each read of SQLite. `end` is that of the database.
  void BeforeRead(const compute::ReadView& view, PageNo page, bool is_missing, PageNo end,
                  bool is_writing);
  // The statement is about to wait for that page.
  void BeforeWait(compute::ReadView& view, PageNo page);
  void AfterRead(PageNo page, Lsn at, const compute::PageRef& read) {
    scans_.AfterRead(page, read);
    if (!scans_.is_idle() || describe_ == nullptr || !IsInteriorPage(read->bytes)) return;
    held_.resize(kHeldNodes);
    held_[page.value() % kHeldNodes] = {page, at, read};
  }
  // A long statement in memory passes the same interior pages for every row. It holds some of them,
  // which spares it the lock of the shared cache. The result is null for any other page.
  compute::PageRef FindHeld(PageNo page, Lsn at) const {
    if (held_.empty() || !scans_.is_idle()) return nullptr;
    const HeldNode& node = held_[page.value() % kHeldNodes];
    return node.page == page && node.at == at ? node.image : nullptr;
  }

  // --- For a write that gives up the write lock at a miss.
  // Keeps the running statement beyond its scope, until Forget.
  void Keep();
  void Forget();
  // The request's costs include those that its other statements have taken.
  void AddTakenCosts(const PageCosts& taken);
  void EndRequest() { taken_ = {}; }
  // Whether its pages so far fit its share of the cache.
  bool HasRoom() const { return taken_.fetched_pages + costs_.fetched_pages < share_; }
  // Returns the further pages that it needs, as far as one run can tell.
  ScoutReport ScoutWrite(const compute::ReadView& view, const std::function<bool()>& is_cancelled);

 private:
  static constexpr size_t kHeldNodes = 61;
  struct HeldNode {
    PageNo page;
    Lsn at;
    compute::PageRef image;
  };

  struct Progress {
    std::optional<ScoutedStatement> statement;
    // A scout begins at the statement's start, and must not ask again for pages that have left the
    // cache since. The value says whether a scout's page has yet to be read.
    absl::flat_hash_map<PageNo, bool> asked;
    // The statement holds its roots without reading them again, so the cache may drop them.
    absl::flat_hash_map<PageNo, compute::PageRef> first_nodes;
    std::optional<PageNo>
        awaited;  // The scout has caught up with the statement when it gets there.
    uint64_t misses = 0, used_hints = 0, scouts_at = 0;
    bool is_kept = false;
  };

  bool MayScout() const;
  compute::PageRef Peek(const compute::ReadView& view, PageNo page);
  ScoutReport RunScout(const compute::ReadView& view, uint64_t max_pages,
                       const std::function<bool()>& is_cancelled);

  compute::PageVolume& volume_;
  ScoutPool& scouts_;
  const PageCosts& costs_;
  PageCosts taken_;
  const std::function<bool()> is_cancelled_;
  const uint64_t share_;
  ScanTracker scans_;
  std::vector<HeldNode> held_;
  std::function<ScoutedStatement()> describe_;  // the running statement
  Progress progress_;
  bool writes_miss_much_ = false;
};

}  // namespace sextant::sql

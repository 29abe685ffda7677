// Fetches pages before SQLite reads them.
//
// SQLite reads one page at a time, and cannot suspend a statement. On a cold cache, each page would
// therefore cost a round trip to a storage node. Two predictors turn these waits into batches:
//
// - ScanTracker predicts the next pages of a scan. It is cheap, and sees every read (BeforeRead).
// - A *scout* finds the other pages, such as the rows behind an index. It runs the same statement
//   from its start on a second connection. Where a page is missing, it notes the number and goes on
//   with a made-up page. It cannot see below that page, so each run gets one level of the b-trees
//   deeper.
//
// A scout repeats the work that the statement has done, so it must pay for itself. BeforeWait runs
// none for the first few misses, lets the batches grow only as the statement uses them, and pauses
// after a run that did not help.
//
// A write must not wait for pages under the write lock, which would stop all other writers. If its
// request can be repeated, it rolls back at a miss and releases the lock. Keep saves the statement,
// ScoutWrite finds its pages, and the request fetches them before it queues for the lock again.
//
// Invariants:
// - Predictions are only page numbers. A wrong one wastes a fetch, and never changes a result.
// - No scout's batch exceeds the *share*, a fixed part of the cache. A larger batch could evict its
//   own pages before they are read, and the pages of other sessions.
// - A scout does not request again what the statement has already passed, even if the cache has
//   dropped it. A statement that needs many times the cache thus still makes progress.
// - `held_` has at most kMaxHeldNodes interior pages, returns each only at the read point at which
//   it was read, and is emptied when the statement ends. A statement without misses fills it with
//   its recent pages (HoldRecent), and one with misses with its first pages (Peek).
#include "compute-node/sql/scout/lookahead.h"

#include <algorithm>
#include <utility>

namespace sextant::sql {
namespace {

// A single lookup misses one page on each level of its tree. Each names the next, so no scout can
// save those waits.
constexpr uint64_t kUnscoutedMisses = 3;
// A LIMIT may end the statement at any row. So a batch has at most kBatchGrowth times the pages
// that the statement has needed so far, within these two bounds.
constexpr uint64_t kFirstBatchPages = 24, kBatchGrowth = 4, kMaxBatchPages = 8192;
// The share is a quarter of the cache, up to a fixed size.
constexpr uint64_t kSharesPerCache = 4, kMaxShareBytes = 128 << 20;
// A statement that has requested more pages is no longer scouted, which bounds Progress::asked.
constexpr size_t kMaxAskedPages = 400'000;
constexpr size_t kMaxHeldNodes = 100;
constexpr uint64_t kScoutMemoryBytes = 16 << 20;

}  // namespace

Lookahead::Lookahead(compute::PageVolume* volume, ScoutPool* scouts, const PageCosts* costs,
                     std::function<bool()> is_cancelled)
    : volume_(*volume),
      scouts_(*scouts),
      costs_(*costs),
      is_cancelled_(std::move(is_cancelled)),
      share_(std::min(volume->CachePages() / kSharesPerCache,
                      kMaxShareBytes / volume->geometry().page_bytes)),
      scans_(volume->PrefetchWindow()) {}

void Lookahead::EndStatement() {
  describe_ = nullptr;
  scans_.EndScans();
  if (!held_.empty()) held_.clear();
  if (!progress_.is_kept) Forget();
}

bool Lookahead::MayScout() const {
  return describe_ != nullptr && progress_.asked.size() < kMaxAskedPages;
}

void Lookahead::BeforeRead(const compute::ReadView& view, PageNo page, bool is_missing, PageNo end,
                           bool is_writing) {
  const std::vector<PageNo> pages = scans_.BeforeRead(page, is_missing, end);
  // A query's scan reads each page once, so the cache may evict those pages first. A write's pages
  // must stay, because its commit reads the changed ones again.
  if (!pages.empty())
    is_writing ? volume_.Prefetch(view, pages) : volume_.PrefetchScan(view, pages);
  // The rest serves the scouts, so a statement that has not waited yet skips it. They need not
  // request the scan's pages, and each of their own that is read allows a larger batch.
  if (progress_.asked.empty() || !MayScout()) return;
  for (const PageNo each : pages) progress_.asked.try_emplace(each, false);
  const auto asked = progress_.asked.find(page);
  if (asked != progress_.asked.end() && std::exchange(asked->second, false)) ++progress_.used_hints;
}

void Lookahead::BeforeWait(compute::ReadView& view, PageNo page) {
  // A page that was requested before, or that belongs to a scan, is no failure of the predictions.
  // It does not count as a miss.
  if (!MayScout() || progress_.asked.contains(page)) return;
  if (!scans_.is_scanning() &&
      ++progress_.misses > std::max(progress_.scouts_at, kUnscoutedMisses)) {
    if (!progress_.statement) {
      progress_.statement = describe_();
      held_.clear();  // The scout needs the space. See Peek.
    }
    progress_.awaited = page;
    const uint64_t earned = kBatchGrowth * (progress_.misses + progress_.used_hints);
    const ScoutReport report = RunScout(view, std::max(earned, kFirstBatchPages), is_cancelled_);
    // The batch gets half of the statement's timeout. If a page that the statement does not need
    // holds the batch up, the other half remains for the page that it does need.
    const absl::Duration patience = view.patience();
    view.SetPatience(patience / 2);
    volume_.Prefetch(view, report.pages);
    view.SetPatience(patience);
    // After a useful run, the next miss starts another. A run is useless if it has found at most
    // one page, or if made-up pages have led it past the awaited one. The next run then waits until
    // the misses have doubled, which keeps the useless runs few. Each found page saves one wait. If
    // the run's work was worth more waits than it saves, the pause grows by the difference.
    const bool is_useful = report.pages.size() > 1 && progress_.asked.contains(page);
    const int64_t loss = report.work / kWorkPerWait - std::ssize(report.pages);
    progress_.scouts_at = (is_useful ? 1 : 2) * progress_.misses + std::max<int64_t>(loss, 0);
  }
  progress_.asked.try_emplace(page, false);
}

void Lookahead::Keep() {
  // A write that lacks only one page is cheaper without a scout. So the first miss of a request is
  // scouted only if the last scouted write of this connection needed several pages.
  if (!MayScout() || (taken_.waits + costs_.waits == 0 && !writes_miss_much_)) return;
  if (!progress_.statement) progress_.statement = describe_();
  progress_.is_kept = true;
  // The scout must also report pages that are requested and have not arrived. The write then waits
  // for them without the lock, and does not miss them in its next run.
  progress_.asked.clear();
}

void Lookahead::Forget() {
  if (progress_.statement || !progress_.asked.empty()) progress_ = {};
}

void Lookahead::AddTakenCosts(const PageCosts& taken) {
  taken_.fetched_pages += taken.fetched_pages;
  taken_.waits += taken.waits;
}

// The write holds no pages while it queues for the lock, so all that its request fetches must fit
// one share. Beyond that, the caller lets it wait for its pages under the lock.
ScoutReport Lookahead::ScoutWrite(const compute::ReadView& view,
                                  const std::function<bool()>& is_cancelled) {
  if (!HasRoom()) return {};
  ScoutReport report =
      RunScout(view, share_ - taken_.fetched_pages - costs_.fetched_pages, is_cancelled);
  writes_miss_much_ = progress_.asked.size() > 1;
  return report;
}

// A long statement without misses passes the same interior pages for every row. Holding them spares
// it the lock of the shared cache. A full table starts over, and the busy pages return at once.
void Lookahead::HoldRecent(PageNo page, Lsn at, const compute::PageRef& image) {
  if (held_.size() == kMaxHeldNodes) held_.clear();
  held_.insert_or_assign(page, HeldNode{at, image});
}

// Returns a page for the scout, or null if it is not in memory.
//
// The statement's cursors keep the upper pages of their trees without reading them again, so the
// cache may evict those. A scout starts at the roots, and would find nothing without them. The
// first interior pages that a scout meets are therefore held for the later runs.
compute::PageRef Lookahead::Peek(const compute::ReadView& view, PageNo page) {
  compute::PageRef ref = volume_.PeekPage(view, page);
  // A kept write starts again itself, at a newer read point, and needs its roots in the cache.
  if (progress_.is_kept) return ref;
  if (ref == nullptr) return Held(page, view.read_point());
  if (held_.size() < kMaxHeldNodes && IsInteriorPage(ref->bytes))
    held_.try_emplace(page, HeldNode{view.read_point(), ref});
  return ref;
}

ScoutReport Lookahead::RunScout(const compute::ReadView& view, uint64_t max_pages,
                                const std::function<bool()>& is_cancelled) {
  if (!progress_.statement) return {};
  // The scout waits only for the pages of the schema, without which it cannot compile.
  const auto read = [&](PageNo page, bool may_wait) -> changes::PageBytes {
    compute::PageRef ref = Peek(view, page);
    if (ref == nullptr && may_wait && !is_cancelled())
      ref = volume_.ReadPage(view, page).value_or(nullptr);
    return ref == nullptr ? nullptr : changes::PageBytes(ref, &ref->bytes);
  };
  // Decides whether a page that the scout misses joins the batch. Until the scout gets to the
  // awaited page, it repeats what the statement has done, and a page that was requested before is
  // not needed again. From there on it is ahead of the statement. Such a page is then needed again
  // and has left the cache, unless it is still on its way from an earlier batch.
  const auto is_new = [this, is_ahead = false](PageNo page) mutable {
    is_ahead |= page == progress_.awaited;
    const auto [asked, is_first] = progress_.asked.try_emplace(page, true);
    return is_first || (is_ahead && !std::exchange(asked->second, true));
  };
  // The scout of a write keeps the pages that it changes in memory, and about as many new ones. Its
  // limit of work grows with the statement's own waits and fetches, because it must repeat that
  // part of the statement before it finds anything new.
  const uint64_t changed_pages = progress_.statement->verb == Verb::kSelect ? 0 : 2 * share_;
  return scouts_.Run({.statement = *progress_.statement,
                      .read = read,
                      .is_new = is_new,
                      .is_cancelled = is_cancelled,
                      .max_pages = std::min({max_pages, share_, kMaxBatchPages}),
                      .max_work = static_cast<int64_t>(
                          kWorkPerWait * (kFirstBatchPages + costs_.waits + costs_.fetched_pages)),
                      .max_memory_bytes = static_cast<int64_t>(
                          kScoutMemoryBytes + changed_pages * volume_.geometry().page_bytes)});
}

}  // namespace sextant::sql

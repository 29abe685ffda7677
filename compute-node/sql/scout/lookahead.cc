// See lookahead.h.
#include "compute-node/sql/scout/lookahead.h"

#include <algorithm>
#include <utility>

namespace sextant::sql {
namespace {

// A lookup may miss a few pages, and no scout can save those waits.
constexpr uint64_t kUnscoutedMisses = 3;
// A LIMIT may end the statement at any row, so it earns larger batches by using the earlier ones.
constexpr uint64_t kFirstBatchPages = 24, kBatchGrowth = 4, kMaxBatchPages = 8192;
constexpr uint64_t kSharesPerCache = 4, kMaxShareBytes = 128 << 20;
constexpr size_t kMaxAskedPages = 400'000, kMaxFirstNodes = 64;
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
  held_.clear();
  if (!progress_.is_kept) Forget();
}

bool Lookahead::MayScout() const {
  return describe_ != nullptr && progress_.asked.size() < kMaxAskedPages;
}

void Lookahead::BeforeRead(const compute::ReadView& view, PageNo page, bool is_missing, PageNo end,
                           bool is_writing) {
  const std::vector<PageNo> pages = scans_.BeforeRead(page, is_missing, end);
  // A commit reads the pages that it changes once more.
  if (!pages.empty())
    is_writing ? volume_.Prefetch(view, pages) : volume_.PrefetchScan(view, pages);
  if (progress_.asked.empty() || !MayScout()) return;
  for (const PageNo each : pages) progress_.asked.try_emplace(each, false);
  const auto asked = progress_.asked.find(page);
  if (asked != progress_.asked.end() && std::exchange(asked->second, false)) ++progress_.used_hints;
}

void Lookahead::BeforeWait(compute::ReadView& view, PageNo page) {
  if (!MayScout() || progress_.asked.contains(page)) return;
  if (!scans_.is_scanning() &&
      ++progress_.misses > std::max(progress_.scouts_at, kUnscoutedMisses)) {
    if (!progress_.statement) progress_.statement = describe_();
    progress_.awaited = page;
    const uint64_t earned = kBatchGrowth * (progress_.misses + progress_.used_hints);
    const ScoutReport report = RunScout(view, std::max(earned, kFirstBatchPages), is_cancelled_);
    // If a page that nobody needs holds the batch up, the statement still has time for its own.
    const absl::Duration patience = view.patience();
    view.SetPatience(patience / 2);
    volume_.Prefetch(view, report.pages);
    view.SetPatience(patience);
    // The scout rests if it has gone another way than the statement, or has cost more than it
    // saves.
    const bool is_useful = report.pages.size() > 1 && progress_.asked.contains(page);
    const int64_t loss = report.work / kWorkPerWait - std::ssize(report.pages);
    progress_.scouts_at = (is_useful ? 1 : 2) * progress_.misses + std::max<int64_t>(loss, 0);
  }
  progress_.asked.try_emplace(page, false);
}

void Lookahead::Keep() {
  // A write that lacks one page is cheaper without a scout.
  if (!MayScout() || (taken_.waits + costs_.waits == 0 && !writes_miss_much_)) return;
  if (!progress_.statement) progress_.statement = describe_();
  progress_.is_kept = true;
  progress_.asked.clear();  // The write is to wait for the pages that are under way, too.
}

void Lookahead::Forget() {
  if (progress_.statement || !progress_.asked.empty()) progress_ = {};
}

void Lookahead::AddTakenCosts(const PageCosts& taken) {
  taken_.fetched_pages += taken.fetched_pages;
  taken_.waits += taken.waits;
}

ScoutReport Lookahead::ScoutWrite(const compute::ReadView& view,
                                  const std::function<bool()>& is_cancelled) {
  if (!HasRoom()) return {};
  ScoutReport report =
      RunScout(view, share_ - taken_.fetched_pages - costs_.fetched_pages, is_cancelled);
  writes_miss_much_ = progress_.asked.size() > 1;
  return report;
}

compute::PageRef Lookahead::Peek(const compute::ReadView& view, PageNo page) {
  compute::PageRef ref = volume_.PeekPage(view, page);
  if (progress_.is_kept) return ref;  // Each run has another read point.
  auto& nodes = progress_.first_nodes;
  if (ref == nullptr) return nodes.contains(page) ? nodes[page] : nullptr;
  if (nodes.size() < kMaxFirstNodes && IsInteriorPage(ref->bytes)) nodes.try_emplace(page, ref);
  return ref;
}

ScoutReport Lookahead::RunScout(const compute::ReadView& view, uint64_t max_pages,
                                const std::function<bool()>& is_cancelled) {
  if (!progress_.statement) return {};
  const auto read = [&](PageNo page, bool may_wait) -> changes::PageBytes {
    compute::PageRef ref = Peek(view, page);
    if (ref == nullptr && may_wait && !is_cancelled())
      ref = volume_.ReadPage(view, page).value_or(nullptr);
    return ref == nullptr ? nullptr : changes::PageBytes(ref, &ref->bytes);
  };
  const auto is_new = [this, is_ahead = false](PageNo page) mutable {
    is_ahead |= page == progress_.awaited;
    const auto [asked, is_first] = progress_.asked.try_emplace(page, true);
    return is_first || (is_ahead && !std::exchange(asked->second, true));
  };
  // A write holds the pages that it changes, and about as many new ones.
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

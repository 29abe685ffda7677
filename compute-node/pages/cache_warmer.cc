// See cache_warmer.h.
#include "compute-node/pages/cache_warmer.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "common/rpc/logging.h"
#include "common/run/clock.h"
#include "common/run/outcome.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

// A new writer connects to its members within this time.
constexpr absl::Duration kLogPatience = absl::Seconds(5), kLogRetryPause = absl::Milliseconds(10);
constexpr absl::Duration kWarmingTimeout = absl::Seconds(3);
constexpr absl::Duration kRoundPause = absl::Seconds(1);
constexpr size_t kListedPages = 4096, kWarmedPages = 128;
// Following the list then takes about a hundredth of a core on each node.
constexpr absl::Duration kPausePerListedPage = absl::Microseconds(20);
// In bytes a second. Replacing may go on for ever, so it gets less.
constexpr uint64_t kFillRate = 64 << 20, kReplaceRate = 4 << 20;

}  // namespace

protocol::HotPages ListHotPages(const PageCache& cache, protocol::HotPagesRequest request) {
  protocol::HotPages list{request.serial, request.part, static_cast<uint32_t>(cache.shard_count())};
  // A page is listed if it is hot, so the work is bounded by the shards too.
  constexpr uint32_t kMostShards = 16;
  for (; list.next_part < list.parts && list.next_part - request.part < kMostShards &&
         list.pages.size() < kListedPages;
       ++list.next_part) {
    cache.AddHotPages(list.next_part, &list.pages);
  }
  return list;
}

void CacheWarmer::Start(Plan plan) {
  plan_ = std::move(plan);
  if (plan_.former == nullptr && !plan_.ask) return;
  log_read_at_ = run::Now();
  Publish(/*is_warming=*/true);
  task_.Start("cache-warmer", [this] { return Step(); });
}

absl::Duration CacheWarmer::Step() {
  if (plan_.read_changes) return ReadChanges();
  if (plan_.former != nullptr) return TakeFormerShard();
  if (!wanted_.empty()) return FetchListed();
  return plan_.ask ? FollowList() : FetchFormerOr(absl::InfiniteDuration());
}

absl::Duration CacheWarmer::ReadChanges() {
  const absl::StatusOr<bool> is_last = plan_.read_changes(&changed_);
  if (is_last.ok()) log_read_at_ = run::Now();
  if (is_last.ok() && !*is_last) return absl::ZeroDuration();
  const bool may_pass =
      absl::IsUnavailable(is_last.status()) || absl::IsDeadlineExceeded(is_last.status());
  if (may_pass && run::Now() - log_read_at_ < kLogPatience) return kLogRetryPause;
  if (!is_last.ok())
    spdlog::info("the cached pages are fetched again{}", rpc::Fields("why", is_last.status()));
  keeps_heads_ = is_last.ok();
  plan_.read_changes = nullptr;
  return absl::ZeroDuration();
}

absl::Duration CacheWarmer::TakeFormerShard() {
  if (former_shard_ == 0) cache_.ResumeFile(keeps_heads_ ? &changed_ : nullptr);
  for (auto& [page, head] : plan_.former->TakePages(former_shard_)) {
    if (keeps_heads_ && head != nullptr && !changed_.contains(page)) {
      cache_.InsertRead(page, std::move(head), plan_.recovered_vdl, PageUse::kWarming)
          .IgnoreError();
    }
    if (plan_.may_fetch && cache_.Head(page) == nullptr) former_pages_.push_back(page);
  }
  if (++former_shard_ < plan_.former->shard_count()) return absl::ZeroDuration();
  std::exchange(plan_.former, nullptr)->DropFile();
  changed_ = decltype(changed_)();
  std::ranges::sort(former_pages_);
  return absl::ZeroDuration();
}

absl::Duration CacheWarmer::FetchListed() {
  const std::optional<absl::Duration> pause = FetchSome(&wanted_, &tally_);
  const bool is_round_over = listed_part_ == 1 && wanted_.empty();
  Publish(pause && !is_round_over && (round_ == 1 || 10 * tally_.added > tally_.listed));
  return pause.value_or(kRoundPause);
}

// The writer's list goes first, and nobody waits for these pages.
absl::Duration CacheWarmer::FetchFormerOr(absl::Duration rest) {
  Tally unused;
  return former_pages_.empty() ? rest : FetchSome(&former_pages_, &unused).value_or(kRoundPause);
}

std::optional<absl::Duration> CacheWarmer::FetchSome(std::vector<PageNo>* wanted, Tally* tally) {
  using enum PageCache::Offered;
  const Instant began = run::Now();
  const absl::Duration byte_seconds = absl::Seconds(volume_.geometry().page_bytes);
  std::vector<PageNo> pages;
  absl::Duration pause;
  for (; !wanted->empty() && pages.size() < kWarmedPages; wanted->pop_back()) {
    const PageCache::Offered offered = cache_.Offer(wanted->back(), round_);
    const bool is_fetched = offered == kFits || offered == kReplaces;
    if (is_fetched) pages.push_back(wanted->back());
    pause += is_fetched ? byte_seconds / (offered == kFits ? kFillRate : kReplaceRate)
                        : kPausePerListedPage;
    tally->held += offered == kHeld;
    tally->added += offered == kFits;
  }
  std::ranges::reverse(pages);
  const bool has_worked = pages.empty() || Fetch(pages);
  tally->held +=
      std::ranges::count_if(pages, [this](PageNo page) { return cache_.Head(page) != nullptr; });
  if (wanted->empty()) wanted->shrink_to_fit();
  // Storage nodes that are busy answer late, and then get a longer rest.
  const absl::Duration worked = run::Now() - began;
  return has_worked ? std::optional(std::max(pause - worked, worked / 2)) : std::nullopt;
}

bool CacheWarmer::Fetch(const std::vector<PageNo>& pages) {
  const absl::StatusOr<std::unique_ptr<ReadView>> view = volume_.OpenView(volume_.vdl());
  if (!view.ok()) return false;
  (*view)->SetPatience(kWarmingTimeout);
  // The last copy of the callback ends the wait.
  struct Fetches {
    ~Fetches() { outcome.Set(!has_failed); }
    run::Outcome<bool> outcome;
    std::atomic<bool> has_failed = false;
  };
  auto fetches = std::make_shared<Fetches>();
  const run::Outcome<bool> outcome = fetches->outcome;
  reads_.Prefetch(volume_.geometry(), **view, pages, PageUse::kWarming,
                  [fetches = std::move(fetches)](const absl::StatusOr<PageRef>& page) {
                    if (!page.ok()) fetches->has_failed = true;
                  });
  return outcome.TakeUntil(run::Now() + kWarmingTimeout).value_or(false);
}

absl::Duration CacheWarmer::FollowList() {
  const Instant now = run::Now();
  if (now < rests_until_) return FetchFormerOr(rests_until_ - now);
  std::unique_lock lock(mutex_);
  std::optional<protocol::HotPages> list = std::exchange(answer_, std::nullopt);
  if (!list) {
    if (!asked_at_) ++request_.serial;
    asked_at_ = asked_at_.value_or(now);
    const protocol::HotPagesRequest request = request_;
    lock.unlock();
    plan_.ask(request);
    return FetchFormerOr(absl::InfiniteDuration());
  }
  if (request_.part == 0) {
    ++round_;
    tally_ = {};
  }
  const bool is_last = list->next_part >= list->parts;
  request_.part = is_last ? 0 : list->next_part;
  lock.unlock();
  listed_part_ = is_last ? 1 : static_cast<double>(list->next_part) / list->parts;
  if (is_last) rests_until_ = now + kRoundPause;
  tally_.listed += list->pages.size();
  wanted_ = std::move(list->pages);
  std::ranges::sort(wanted_);
  return FetchListed();
}

void CacheWarmer::Take(protocol::HotPages list) {
  const std::lock_guard lock(mutex_);
  if (!asked_at_ || list.serial != request_.serial) return;
  asked_at_.reset();
  answer_ = std::move(list);
  task_.WakeNow();
}

// Shards are random samples, so those that this round has not reached are as it found the others.
void CacheWarmer::Publish(bool is_warming) {
  const std::lock_guard lock(mutex_);
  progress_.is_warming = is_warming && plan_.ask;
  if (round_ == 0) return;
  if (const uint64_t offered = tally_.listed - wanted_.size(); offered > 0) {
    const uint64_t found = tally_.held - std::min(tally_.held, tally_.added);
    last_share_ = static_cast<double>(found) / static_cast<double>(offered);
  }
  const double held =
      static_cast<double>(tally_.held) + last_share_ * static_cast<double>(wanted_.size());
  const double share = tally_.listed == 0 ? 1 : held / static_cast<double>(tally_.listed);
  progress_.share = listed_part_ * share + (1 - listed_part_) * last_share_;
}

CacheWarmer::Progress CacheWarmer::progress() const {
  const std::lock_guard lock(mutex_);
  const bool is_unanswered = asked_at_ && run::Now() - *asked_at_ > kRoundPause;
  return is_unanswered ? Progress() : progress_;
}

}  // namespace sextant::compute

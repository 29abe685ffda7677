// See volume_reads.h.
#include "compute-node/pages/volume_reads.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/rpc/clock.h"
#include "common/run/idle.h"
#include "common/run/outcome.h"
#include "compute-node/pages/inherited_pages.h"

namespace sextant::compute {
namespace {

// Of one prefetch request: about 512 KiB of the usual pages, and as many as a storage node accepts.
constexpr size_t kPrefetchPages = 128;

// A fetch ends by itself at its deadline, and then says more than whoever waits for it can.
constexpr absl::Duration kLastWords = absl::Milliseconds(500);

// What more time would not mend.
bool IsFinal(const absl::Status& error) {
  return absl::IsDataLoss(error) || absl::IsFailedPrecondition(error);
}

absl::Status ShutDownError() { return absl::UnavailableError("this node is shutting down"); }

absl::Status LateError(PgId pg, PageNo page) {
  return absl::DeadlineExceededError(Text(
      "page ", page, " did not arrive in time from the storage nodes of protection group ", pg));
}

}  // namespace

struct VolumeReads::Fetch {
  PgId pg;
  std::vector<PageNo> pages;
  ReadGrant grant;
  Instant since;
  Instant deadline;
  PageUse use;
};

absl::StatusOr<PgId> GroupOfPage(const volume::Geometry& geometry, PageNo page) {
  if (geometry.Contains(page)) return geometry.PgOf(page);
  return absl::OutOfRangeError(
      Text("page ", page, " is beyond the volume's end, ", geometry.PageCount(), " pages"));
}

uint64_t PrefetchWindowFor(uint64_t cache_bytes, const volume::Geometry& geometry) {
  constexpr uint64_t kMaxWindowBytes = 2 << 20;
  constexpr uint64_t kWindowsPerCache = 8;
  return std::min(kMaxWindowBytes, cache_bytes / kWindowsPerCache) / geometry.page_bytes;
}

std::vector<StoragePeer*> PeersOf(const std::vector<std::unique_ptr<StoragePeer>>& peers) {
  std::vector<StoragePeer*> plain;
  for (const auto& peer : peers) plain.push_back(peer.get());
  return plain;
}

VolumeReads::VolumeReads(PageCache* cache, PageFetcher* fetcher, ReadSource* source,
                         ParentVolume* parent)
    : cache_(*cache), fetcher_(*fetcher), source_(*source), parent_(parent) {}

void VolumeReads::Read(PgId pg, PageNo page, Lsn at, Instant deadline, Done done,
                       uint64_t* fetched) {
  if (PageRef hit = cache_.Get(page, at)) return done(std::move(hit));
  const auto loaded = [this, pg, page, at, deadline, done](PageRef image) {
    if (image != nullptr) return done(std::move(image));
    JoinFetch(pg, page, at, deadline, done, /*fetched=*/nullptr);
  };
  if (!cache_.Load(page, at, loaded)) JoinFetch(pg, page, at, deadline, std::move(done), fetched);
}

void VolumeReads::JoinFetch(PgId pg, PageNo page, Lsn at, Instant deadline, Done done,
                            uint64_t* fetched) {
  {
    std::unique_lock lock(mutex_);
    if (is_shut_down_) {
      lock.unlock();
      return done(ShutDownError());
    }
    auto& waiters = flights_[page];
    const bool is_first = waiters.empty();
    waiters.push_back({at, deadline, is_first, std::move(done)});
    if (waiters.front().deadline > deadline + kLastWords) {
      fetcher_.timers().After(deadline - rpc::SteadyNow(),
                              [this, pg, page] { ExpireWaiters(pg, page); });
    }
    if (!is_first) return;
  }
  if (fetched != nullptr) ++*fetched;
  StartFetch(pg, {page}, at, deadline, PageUse::kOrdinary);
}

absl::StatusOr<PageRef> VolumeReads::ReadBlocking(PgId pg, PageNo page, Lsn at, Instant deadline,
                                                  uint64_t* fetched) {
  if (deadline <= rpc::SteadyNow()) {
    return absl::DeadlineExceededError(Text("page ", page, " is not in memory"));
  }
  const run::Outcome<absl::StatusOr<PageRef>> read;
  {
    run::IdleWork before_waiting;  // a loop's thread would otherwise send the request afterwards
    Read(
        pg, page, at, deadline,
        [read](absl::StatusOr<PageRef> result) { read.Set(std::move(result)); }, fetched);
    before_waiting.Run();
  }
  if (auto result = read.TakeUntil(deadline + kLastWords)) return *std::move(result);
  return LateError(pg, page);
}

void VolumeReads::ExpireWaiters(PgId pg, PageNo page) {
  std::vector<Done> late;
  {
    std::lock_guard lock(mutex_);
    const auto flight = flights_.find(page);
    if (flight == flights_.end()) return;
    const Instant now = rpc::SteadyNow();
    for (Waiter& waiter : flight->second) {
      if (waiter.is_first || !waiter.done || waiter.deadline > now) continue;
      late.push_back(std::exchange(waiter.done, nullptr));
    }
  }
  for (const Done& done : late) done(LateError(pg, page));
}

void VolumeReads::Prefetch(const volume::Geometry& geometry, const ReadView& view,
                           const std::vector<PageNo>& pages, PageUse use, const Done& each) {
  std::map<PgId, std::vector<PageNo>> by_pg;
  for (PageNo page : pages) {
    if (geometry.Contains(page)) by_pg[geometry.PgOf(page)].push_back(page);
  }
  for (const auto& [pg, group] : by_pg) PrefetchGroup(pg, group, view, use, each);
}

void VolumeReads::PrefetchGroup(PgId pg, const std::vector<PageNo>& pages, const ReadView& view,
                                PageUse use, const Done& each) {
  const Lsn at = view.read_point();
  const Instant deadline = rpc::SteadyNow() + view.patience();
  std::vector<PageNo> missing;
  const auto fetch = [&] {
    if (view.fetch_counter() != nullptr) *view.fetch_counter() += missing.size();
    std::ranges::sort(missing);  // A storage node reads ascending neighbours in one walk.
    if (!missing.empty()) StartFetch(pg, std::exchange(missing, {}), at, deadline, use);
  };
  for (PageNo page : pages) {
    if (cache_.Prepare(page, at, use)) continue;
    {
      std::lock_guard lock(mutex_);
      if (is_shut_down_) return;
      auto& waiters = flights_[page];
      if (!waiters.empty()) continue;
      waiters.push_back({at, deadline, /*is_first=*/true, each});
    }
    missing.push_back(page);
    if (missing.size() == kPrefetchPages) fetch();
  }
  fetch();
}

void VolumeReads::StartFetch(PgId pg, std::vector<PageNo> pages, Lsn at, Instant deadline,
                             PageUse use) {
  auto fetch = std::make_shared<Fetch>();
  fetch->pg = pg;
  fetch->pages = std::move(pages);
  fetch->since = rpc::SteadyNow();
  fetch->deadline = deadline;
  fetch->use = use;
  absl::StatusOr<ReadGrant> grant = source_.BeginRead(pg, at);
  if (!grant.ok()) {
    for (PageNo page : fetch->pages) PageDone(*fetch, page, grant.status());
    return;
  }
  fetch->grant = *grant;
  PageFetch request;
  request.request = {.segment = grant->segment,
                     .epoch = grant->epoch,
                     .read_point = grant->read_point,
                     .pg_lsn = grant->pg_lsn,
                     .pages = fetch->pages};
  request.page_bytes = grant->page_bytes;
  request.deadline = deadline;
  request.complete = [this, grant = *grant] { return source_.CompleteNodes(grant); };
  fetcher_.Fetch(std::move(request), [this, fetch](absl::StatusOr<protocol::ReadPagesReply> reply) {
    if (parent_ == nullptr || !reply.ok()) return FetchDone(*fetch, std::move(reply));
    InheritPages(this, fetch->grant, fetch->pages, *std::move(reply), fetch->deadline,
                 [this, fetch](auto whole) { FetchDone(*fetch, std::move(whole)); });
  });
}

void VolumeReads::FetchDone(const Fetch& fetch, absl::StatusOr<protocol::ReadPagesReply> reply) {
  source_.EndRead(fetch.grant);
  source_.Fetched(rpc::SteadyNow() - fetch.since);
  if (absl::IsFailedPrecondition(reply.status())) source_.Fenced();
  if (!reply.ok()) {
    for (PageNo page : fetch.pages) PageDone(fetch, page, reply.status());
    return;
  }
  // All pages first: a scan that woke at the first one would catch up and sleep again.
  std::vector<absl::StatusOr<PageRef>> cached;
  cached.reserve(fetch.pages.size());
  for (size_t i = 0; i < fetch.pages.size(); ++i) {
    auto image = std::make_shared<const page::PageImage>(std::move(reply->pages[i]));
    cached.push_back(
        cache_.InsertRead(fetch.pages[i], std::move(image), fetch.grant.read_point, fetch.use));
  }
  for (size_t i = 0; i < fetch.pages.size(); ++i) PageDone(fetch, fetch.pages[i], cached[i]);
}

void VolumeReads::PageDone(const Fetch& fetch, PageNo page, const absl::StatusOr<PageRef>& result) {
  std::vector<Waiter> waiters;
  {
    std::lock_guard lock(mutex_);
    const auto flight = flights_.find(page);
    if (flight == flights_.end()) return;  // shut down
    waiters = std::move(flight->second);
    flights_.erase(flight);
  }
  for (Waiter& waiter : waiters) {
    if (!waiter.done) continue;
    const bool has_time = waiter.deadline > fetch.deadline && !IsFinal(result.status());
    // The damage that a fetch of several pages has met may be that of another page.
    const bool may_be_whole = fetch.pages.size() > 1 && absl::IsDataLoss(result.status());
    if (waiter.is_first || (!result.ok() && !has_time && !may_be_whole)) {
      waiter.done(result);
    } else {
      // Another read point than the fetch's: usually cached now, else a fetch of its own. So is
      // that of who has more time than the one that began it had.
      Read(fetch.pg, page, waiter.at, waiter.deadline, std::move(waiter.done));
    }
  }
}

void VolumeReads::Shutdown() {
  std::map<PageNo, std::vector<Waiter>> flights;
  {
    std::lock_guard lock(mutex_);
    is_shut_down_ = true;
    flights.swap(flights_);
  }
  cache_.StopLoads();
  if (parent_ != nullptr) parent_->Shutdown();
  for (auto& [page, waiters] : flights) {
    for (Waiter& waiter : waiters) {
      if (waiter.done) waiter.done(ShutDownError());
    }
  }
}

}  // namespace sextant::compute

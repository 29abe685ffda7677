// See page_cache_shard.h.
#include "compute-node/pages/page_cache_shard.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"
#include "compute-node/pages/page_file.h"

namespace sextant::compute {
namespace {

constexpr Lsn kForEver{UINT64_MAX};

// What one version costs beside its bytes: list node, image object, its share of the hash table.
constexpr uint64_t kOverheadBytes = 192;

// Longest search for victims in one call.
constexpr int kMaxClockSteps = 256;

// A listed page may replace another in one of so many rounds. A page that stays hot thus arrives,
// but a reader does not repeat every miss of the writer.
constexpr uint32_t kRoundsPerTurn = 64;

uint64_t CostOf(const page::PageImage& image) { return image.bytes.size() + kOverheadBytes; }

}  // namespace

PageCacheShard::Versions::const_iterator PageCacheShard::AtOrBelow(const Versions& versions,
                                                                   Lsn at) {
  for (auto it = versions.end(); it != versions.begin();) {
    --it;
    if ((*it)->image->lsn <= at) return it;
  }
  return versions.end();
}

std::optional<PageCacheShard::List::iterator> PageCacheShard::Find(PageNo page, Lsn at) const {
  const auto entry = pages_.find(page);
  if (entry == pages_.end()) return std::nullopt;
  const auto found = AtOrBelow(entry->second, at);
  if (found == entry->second.end() || at > (*found)->known_through) return std::nullopt;
  return *found;
}

PageRef PageCacheShard::Get(PageNo page, Lsn at) {
  std::lock_guard lock(mutex_);
  const std::optional<List::iterator> version = Find(page, at);
  ++(version ? hits_ : misses_);
  if (!version) return nullptr;
  NoteUse(*version);
  return (*version)->image;
}

PageRef PageCacheShard::Peek(PageNo page, Lsn at) const {
  std::lock_guard lock(mutex_);
  const std::optional<List::iterator> version = Find(page, at);
  return version ? (*version)->image : nullptr;
}

// A page waits for its scan among the ordinary ones, and is the next to leave afterwards.
void PageCacheShard::NoteUse(List::iterator version) {
  if (version->is_scanned && version->place == Place::kClock) {
    version->place = Place::kSpare;
    version->listed_in = 0;
    return spare_.splice(spare_.begin(), clock_, version);
  }
  if (version->place == Place::kSpare) MoveTo(Place::kClock, version);
  version->is_scanned = false;
  version->was_used = version->is_hot = true;
}

PageRef PageCacheShard::Head(PageNo page) const {
  std::lock_guard lock(mutex_);
  const auto entry = pages_.find(page);
  if (entry == pages_.end() || !entry->second.back()->is_head) return nullptr;
  return entry->second.back()->image;
}

void PageCacheShard::Publish(PageNo page, PageRef image, Lsn vdl, Lsn horizon) {
  std::lock_guard lock(mutex_);
  ForgetInFile(page);
  const Lsn lsn = image->lsn;
  const auto added = Add(page, std::move(image), kForEver, /*is_head=*/true);
  Versions& versions = pages_[page];
  if (!versions.empty()) {
    const auto newest = versions.back();
    SEXTANT_CHECK(newest->image->lsn < lsn)
        << "page " << page << " published at lsn " << lsn << " after " << newest->image->lsn;
    if (newest->is_head) newest->known_through = Lsn(lsn.value() - 1);
    newest->is_head = false;
    added->is_hot = newest->image->lsn != Lsn();
    // Redo is no use by a reader's own clients.
    if (changes_ && newest->place == Place::kSpare) MoveTo(Place::kSpare, added);
    MoveTo(Place::kSuperseded, newest);
  }
  versions.push_back(added);
  DropUnreachable(page, vdl, horizon);
  Evict(vdl);
}

void PageCacheShard::Begin(Lsn vdl) {
  std::lock_guard lock(mutex_);
  heads_read_from_ = std::max(heads_read_from_, vdl);
}

bool PageCacheShard::IsNewest(PageNo page, Lsn read_point) const {
  if (changes_) return changes_->IsUnchangedSince(page, read_point);
  return read_point >= heads_read_from_;
}

PageRef PageCacheShard::NoteChange(PageNo page, Lsn lsn) {
  std::lock_guard lock(mutex_);
  changes_->Note(page, lsn);
  ForgetInFile(page);
  const auto entry = pages_.find(page);
  if (entry == pages_.end() || !entry->second.back()->is_head) return nullptr;
  return entry->second.back()->image;
}

void PageCacheShard::EndHead(PageNo page, Lsn lsn) {
  std::lock_guard lock(mutex_);
  ForgetInFile(page);
  const auto entry = pages_.find(page);
  if (entry == pages_.end() || !entry->second.back()->is_head) return;
  entry->second.back()->is_head = false;
  entry->second.back()->known_through = Lsn(lsn.value() - 1);
}

void PageCacheShard::Missed(Lsn known_through, Lsn missed_through) {
  std::lock_guard lock(mutex_);
  changes_->Reset(missed_through);
  for (auto& [page, versions] : pages_) {
    Version& newest = *versions.back();
    if (!newest.is_head) continue;
    newest.is_head = false;
    newest.known_through = known_through;
  }
}

absl::StatusOr<PageRef> PageCacheShard::InsertRead(PageNo page, PageRef image, Lsn read_point,
                                                   Lsn vdl, PageUse use) {
  SEXTANT_CHECK(image->lsn <= read_point);
  std::lock_guard lock(mutex_);
  Versions& versions = pages_[page];
  const auto known = AtOrBelow(versions, read_point);
  if (known != versions.end() && (*known)->image->lsn != image->lsn) {
    // The newest version at or below the read point is another one. Below it: the segment answered
    // with an old version. Above it: the cached one cannot have been valid through the read point.
    if ((*known)->image->lsn > image->lsn || (*known)->known_through >= image->lsn) {
      return absl::DataLossError(Text("a segment answered page ", page, " at read point ",
                                      read_point, " with lsn ", image->lsn, ", but lsn ",
                                      (*known)->image->lsn, " is known"));
    }
  }
  const bool is_newest = versions.empty() || versions.back()->image->lsn <= image->lsn;
  const bool is_head = is_newest && IsNewest(page, read_point);
  if (known != versions.end() && (*known)->image->lsn == image->lsn) {
    const auto version = *known;
    version->known_through = std::max(version->known_through, is_head ? kForEver : read_point);
    version->is_head = version->is_head || is_head;
    version->was_used = true;
    return version->image;
  }
  const auto place = known == versions.end() ? versions.begin() : std::next(known);
  if (is_newest && !versions.empty()) MoveTo(Place::kSuperseded, versions.back());
  const auto added = Add(page, image, is_head ? kForEver : read_point, is_head);
  versions.insert(place, added);
  added->is_scanned = use == PageUse::kScan && (ghosts_.empty() || GhostOf(*added) != page);
  if (use == PageUse::kWarming) MoveTo(Place::kSpare, added);
  if (!is_newest) MoveTo(Place::kSuperseded, added);
  Evict(vdl);
  return image;
}

PageCacheShard::List::iterator PageCacheShard::Add(PageNo page, PageRef image, Lsn known_through,
                                                   bool is_head) {
  bytes_ += CostOf(*image);
  clock_.push_back(Version{page, std::move(image), known_through, is_head});
  clock_.back().listed_in = round_;
  return std::prev(clock_.end());
}

PageCacheShard::List& PageCacheShard::ListAt(Place place) {
  return place == Place::kClock ? clock_ : place == Place::kSpare ? spare_ : superseded_;
}

void PageCacheShard::MoveTo(Place place, List::iterator version) {
  ListAt(place).splice(ListAt(place).end(), ListAt(std::exchange(version->place, place)), version);
}

std::optional<PageNo>& PageCacheShard::GhostOf(const Version& version) {
  if (ghosts_.empty()) ghosts_.resize(1 + max_bytes() / CostOf(*version.image));
  return ghosts_[version.page.value() % ghosts_.size()];
}

void PageCacheShard::Erase(List::iterator version) {
  const auto entry = pages_.find(version->page);
  SEXTANT_CHECK(entry != pages_.end());
  Versions& versions = entry->second;
  if (version->is_head) heads_read_from_ = std::max(heads_read_from_, version->image->lsn);
  versions.erase(std::find(versions.begin(), versions.end(), version));
  // The next older one is the newest again as far as the cache knows; its known_through still
  // bounds it.
  if (versions.empty()) {
    pages_.erase(entry);
  } else if (versions.back()->place == Place::kSuperseded) {
    MoveTo(version->place, versions.back());
  }
  bytes_ -= CostOf(*version->image);
  ListAt(version->place).erase(version);
}

void PageCacheShard::DropUnreachable(PageNo page, Lsn vdl, Lsn horizon) {
  const Versions& versions = pages_.find(page)->second;
  while (versions.size() > 1) {
    const auto oldest = versions.front();
    if (oldest->image->lsn > vdl || oldest->known_through >= horizon) return;
    Erase(oldest);
  }
}

void PageCacheShard::Evict(Lsn vdl) {
  // About in LSN order: behind one that is not durable there is little to find.
  for (List* const list : {&superseded_, &spare_}) {
    while (bytes_ > max_bytes() && !list->empty() && list->front().image->lsn <= vdl)
      EvictOne(list->begin());
  }
  // Bounded, so that a commit does not pay for a cache full of versions that are not durable yet:
  // what is missed now is found by the next one.
  for (int steps = kMaxClockSteps; bytes_ > max_bytes() && steps > 0 && !clock_.empty(); --steps) {
    const auto version = clock_.begin();
    if (version->was_used || version->image->lsn > vdl) {
      version->was_used = false;
      clock_.splice(clock_.end(), clock_, version);
      continue;
    }
    EvictOne(version);
  }
}

void PageCacheShard::EvictOne(List::iterator version) {
  if (version->is_head && file_ != nullptr) file_->Put(version->page, version->image);
  if (version->is_scanned) GhostOf(*version) = version->page;
  Erase(version);
  ++evictions_;
}

void PageCacheShard::ForgetInFile(PageNo page) {
  if (file_ != nullptr) file_->Forget(page);
}

// Superseded versions leave first, so their space counts.
bool PageCacheShard::HasRoomFor(uint64_t pages) const {
  const uint64_t newest = spare_.size() + clock_.size();
  return newest == 0 || bytes_ / (newest + superseded_.size()) * (newest + pages) <= max_bytes();
}

void PageCacheShard::AddHotPages(std::vector<PageNo>* pages) const {
  std::lock_guard lock(mutex_);
  // Under writes, even a full shard has a few superseded versions.
  const bool lists_all = HasRoomFor(1 + pages_.size() / 32);
  for (const List* const list : {&clock_, &spare_}) {
    for (const Version& version : *list) {
      if (lists_all || version.is_hot) pages->push_back(version.page);
    }
  }
}

std::vector<std::pair<PageNo, PageRef>> PageCacheShard::TakePages() {
  std::lock_guard lock(mutex_);
  std::vector<std::pair<PageNo, PageRef>> taken;
  taken.reserve(pages_.size());
  for (List* const list : {&spare_, &clock_}) {
    for (Version& version : std::exchange(*list, {})) {
      taken.emplace_back(version.page, version.is_head ? std::move(version.image) : nullptr);
    }
  }
  pages_ = decltype(pages_)();
  superseded_.clear();
  changes_.reset();
  heads_read_from_ = kForEver;
  bytes_ = 0;
  return taken;
}

PageCache::Offered PageCacheShard::Offer(PageNo page, uint32_t round) {
  using enum PageCache::Offered;
  std::lock_guard lock(mutex_);
  round_ = round;
  if (const auto entry = pages_.find(page); entry != pages_.end()) {
    const auto newest = entry->second.back();
    newest->listed_in = round;
    if (newest->place == Place::kSpare) MoveTo(Place::kSpare, newest);
    return newest->is_head ? kHeld : kFits;
  }
  if (HasRoomFor(1)) return kFits;
  const bool has_turn = page.value() % kRoundsPerTurn == round % kRoundsPerTurn;
  return has_turn && !spare_.empty() && spare_.front().listed_in + 1 < round ? kReplaces : kNoRoom;
}

void PageCacheShard::AddTo(PageCacheCounters* counters) const {
  std::lock_guard lock(mutex_);
  counters->hits += hits_;
  counters->misses += misses_;
  counters->evictions += evictions_;
  counters->bytes += bytes_;
  counters->versions += superseded_.size() + spare_.size() + clock_.size();
}

}  // namespace sextant::compute

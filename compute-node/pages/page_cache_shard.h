// One lock's worth of the page cache: versions by page, and which to evict next. Used by PageCache
// alone.
//
// Three lists, in the order of eviction: superseded versions, oldest first; spare pages, which a
// scan has read or nobody has; and the other newest versions, by CLOCK (a list whose front gets a
// second chance when it was used).
#pragma once

#include <algorithm>
#include <cstdint>
#include <list>
#include <mutex>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"
#include "compute-node/pages/cache_limit.h"
#include "compute-node/pages/page_cache.h"
#include "compute-node/redo/change_index.h"

namespace sextant::compute {

class PageCacheShard {
 public:
  // `file` may be null. Otherwise it gets the evicted heads, and hears of every change.
  PageCacheShard(uint64_t cache_bytes, int shards, size_t remembered_changes, PageFile* file)
      : cache_bytes_(cache_bytes), shards_(shards), file_(file) {
    if (remembered_changes > 0) changes_.emplace(remembered_changes);
  }

  void Begin(Lsn vdl);
  PageRef Get(PageNo page, Lsn at);
  PageRef Peek(PageNo page, Lsn at) const;
  PageRef Head(PageNo page) const;
  void Publish(PageNo page, PageRef image, Lsn vdl, Lsn horizon);
  // The page changes at `lsn`: what is fetched as of less is not its head. The head, if it is
  // cached.
  PageRef NoteChange(PageNo page, Lsn lsn);
  // The head, if it is still cached, holds below `lsn` only.
  void EndHead(PageNo page, Lsn lsn);
  void Missed(Lsn known_through, Lsn missed_through);
  absl::StatusOr<PageRef> InsertRead(PageNo page, PageRef image, Lsn read_point, Lsn vdl,
                                     PageUse use);
  void AddTo(PageCacheCounters* counters) const;
  void AddHotPages(std::vector<PageNo>* pages) const;
  std::vector<std::pair<PageNo, PageRef>> TakePages();
  PageCache::Offered Offer(PageNo page, uint32_t round);

 private:
  enum class Place : uint8_t { kSuperseded, kSpare, kClock };
  struct Version {
    PageNo page;
    PageRef image;
    Lsn known_through;  // inclusive; Lsn max in a head
    bool is_head = false;
    Place place = Place::kClock;
    bool is_scanned = false;  // It came for a scan, and was read at most once.
    bool was_used = false;
    bool is_hot = false;     // The page was used again at some time.
    uint32_t listed_in = 0;  // the last round in which it was offered
  };
  using List = std::list<Version>;
  // Ascending by LSN, intervals disjoint. Rarely more than two.
  using Versions = absl::InlinedVector<List::iterator, 2>;

  // The version in force at `at`, whether or not it is known to hold there; versions.end() if none.
  static Versions::const_iterator AtOrBelow(const Versions& versions, Lsn at);
  List::iterator Add(PageNo page, PageRef image, Lsn known_through, bool is_head);
  std::optional<List::iterator> Find(PageNo page, Lsn at) const;
  List& ListAt(Place place);
  void MoveTo(Place place, List::iterator version);
  bool HasRoomFor(uint64_t pages) const;
  void NoteUse(List::iterator version);
  std::optional<PageNo>& GhostOf(const Version& version);
  void EvictOne(List::iterator version);
  void Erase(List::iterator version);
  void DropUnreachable(PageNo page, Lsn vdl, Lsn horizon);
  void Evict(Lsn vdl);
  // Called with the lock, so that no older head of the page is evicted into the file afterwards.
  void ForgetInFile(PageNo page);
  // Whether what was read at `read_point` is known to be the page's newest version, unless a newer
  // one is cached.
  bool IsNewest(PageNo page, Lsn read_point) const;
  uint64_t max_bytes() const { return std::min(cache_bytes_, page_cache_limit.load()) / shards_; }

  const uint64_t cache_bytes_;
  const uint64_t shards_;
  PageFile* const file_;
  mutable std::mutex mutex_;
  absl::flat_hash_map<PageNo, Versions> pages_;
  List superseded_;
  List clock_;
  List spare_;
  // It remembers about as many evicted pages of scans as the shard holds. One that comes again is
  // an ordinary page, so a table that is scanned often can displace pages that are no longer read.
  std::vector<std::optional<PageNo>> ghosts_;
  uint64_t bytes_ = 0;
  uint32_t round_ = 0;  // of the last offer
  // What was read below it may not become a head: the VDL that this writer began at, for what came
  // before it was never here; or the highest LSN of a head that was evicted from this shard. For a
  // reader may fetch a page at read point R while another connection commits a newer version, sees
  // it become durable and evicted, all before the reader inserts what it fetched. That version's
  // LSN is above R.
  Lsn heads_read_from_;
  // At a reader, what the same question is answered with: redo passes by whether or not its page is
  // cached.
  std::optional<ChangeIndex> changes_;
  uint64_t hits_ = 0;
  uint64_t misses_ = 0;
  uint64_t evictions_ = 0;
};

}  // namespace sextant::compute

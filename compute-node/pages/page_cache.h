// PageCache: page versions shared by all connections of a compute node, each with the LSNs it holds
// for.
//
// A version is valid in [its LSN, known_through]. The newest may be the *head*: known to be the
// page's current version, so valid for every read point, because every change comes by here: the
// writer's own (Publish), or at a reader the redo that it follows (Apply). A read from a segment at
// read point R gives a version valid in [its LSN, R].
//
// At a reader, redo of a page whose head is not cached is dropped, but not forgotten: a page that
// is fetched at R becomes the head only if it is known not to have changed since R
// (redo/change_index.h). Views open only at what was applied whole.
//
// Invariant, at a writer: a version with LSN > VDL is in the cache (docs/design/protocol.md,
// "Reads": a dirty page is evicted only when LSN <= VDL). So a miss at read point S proves that the
// page did not change in (VDL, S], and a segment may be asked at min(S, VDL), VDL taken after the
// miss.
//
// An evicted head may go to a local file (pages/page_file.h), where it stays until the page
// changes.
//
// Does not fetch anything (pages/page_fetcher.h) and knows nothing of commits
// (volume/writer_volume.h). Thread-safety: all methods from any thread; locks are per shard of
// pages and never held over I/O.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "common/log/lsn.h"
#include "compute-node/pages/page_volume.h"

namespace sextant::compute {

class PageCacheShard;
class PageFile;

// Why a page is fetched. A page that no client has read twice for its own sake leaves first.
enum class PageUse {
  kOrdinary,
  kScan,     // It will be read once.
  kWarming,  // It may be read after a change of role.
};

struct PageFileOptions {
  uint64_t bytes = 0;  // 0: there is no page file
  std::string folder;
  size_t batch_pages = 32;  // so many evicted pages wait in memory until they are written
};

struct PageFileCounters {  // since start, but for the last
  uint64_t hits = 0;
  uint64_t writes = 0;
  uint64_t errors = 0;
  uint64_t bytes = 0;
};

struct PageCacheCounters {  // since start, but for bytes and versions
  uint64_t hits = 0;
  uint64_t misses = 0;
  uint64_t evictions = 0;
  uint64_t bytes = 0;
  uint64_t versions = 0;
  PageFileCounters file;
};

class PageCache {
 public:
  // `max_bytes`: what versions may take, bookkeeping included. Exceeded only by versions above VDL.
  // `remembered_changes`: 0 at a writer; at a reader how many changes of pages are remembered.
  // If the page file cannot be created, that is logged and there is none. That of `former`, whose
  // loads are stopped, is taken over, and rests until ResumeFile.
  PageCache(uint64_t max_bytes, int shards = 16, size_t remembered_changes = 0,
            const PageFileOptions& file = {}, PageCache* former = nullptr);
  ~PageCache();
  PageCache(const PageCache&) = delete;
  PageCache& operator=(const PageCache&) = delete;

  // The version of `page` as of `at`; null where the cache does not know it. Counts a hit or a
  // miss. It never waits for the disk.
  PageRef Get(PageNo page, Lsn at);
  // The same after a miss, from the page file's disk: see PageFile::Load.
  bool Load(PageNo page, Lsn at, std::function<void(PageRef)> done);
  // Finishes the loads under way, and refuses later ones.
  void StopLoads();
  // Whether memory has that version now, so that it need not be fetched ahead.
  bool Prepare(PageNo page, Lsn at, PageUse use);
  // That version if memory has it. It counts as no use.
  PageRef Peek(PageNo page, Lsn at) const;
  // The head, or null where the cache does not know it. Not counted.
  PageRef Head(PageNo page) const;

  // A commit made `image` (its LSN is the record's): the new head. The old one stays for read
  // points below.
  void Publish(PageNo page, PageRef image);

  // At a reader: `change` made the version `lsn` of its page; in LSN order, one thread at a time.
  // The head that it was made on, if it is cached, becomes the new head; with `is_notice` (the
  // payload is not known) it is one no more. DATA_LOSS: the change does not fit the head, which is
  // dropped.
  enum class Applied { kApplied, kInvalidated, kNotCached };
  absl::StatusOr<Applied> Apply(const page::PageChange& change, Lsn lsn, bool is_notice);
  // At a reader: redo in (known_through, missed_through] did not come by. No head stays one.
  void Missed(Lsn known_through, Lsn missed_through);

  // Keeps what a segment answered for `read_point`, and returns the version to use (an equal one
  // that was there before, if any). DATA_LOSS: the answer contradicts what the cache knows, so the
  // segment is wrong.
  absl::StatusOr<PageRef> InsertRead(PageNo page, PageRef image, Lsn read_point,
                                     PageUse use = PageUse::kOrdinary);

  // At a writer, before anything else: changes through `vdl` were made by others, and did not come
  // by here. What is read below it is not known to be the head.
  void Begin(Lsn vdl);

  // VDL and the lowest read point that is open or may yet be opened; both only rise. Versions at or
  // below `vdl` may be evicted; superseded ones that no reader at or above `horizon` sees are
  // dropped.
  void Advance(Lsn vdl, Lsn horizon);

  PageCacheCounters counters() const;

  // --- For CacheWarmer. The cache is listed one shard at a time, so no lock is held for long.
  size_t shard_count() const { return shards_.size(); }
  // Adds all pages of a shard that has room, and otherwise those that were used again.
  void AddHotPages(size_t shard, std::vector<PageNo>* pages) const;
  // Empties a shard. It returns each page with its head, or with null if that is not known.
  std::vector<std::pair<PageNo, PageRef>> TakePages(size_t shard);
  // The page file forgets the `changed` pages, or all if those are not known.
  void ResumeFile(const absl::flat_hash_set<PageNo>* changed);
  // Gives back the space of a page file that no other cache has taken over.
  void DropFile();
  // The writer lists a page as hot in this round. A spare page that it has not listed for a whole
  // round may be replaced, but only in a round that is this page's turn.
  enum class Offered { kHeld, kFits, kReplaces, kNoRoom };
  Offered Offer(PageNo page, uint32_t round);

 private:
  PageCacheShard& ShardOf(PageNo page) const;
  // Takes what the page file has for `at` into memory. Null for null.
  PageRef Restore(PageNo page, PageRef image, Lsn at, PageUse use = PageUse::kOrdinary);

  // Returns null if there is none, or if it is taken already.
  std::unique_ptr<PageFile> TakeFile();

  std::unique_ptr<PageFile> file_;  // may be null
  std::atomic<bool> is_file_taken_{false};
  std::vector<std::unique_ptr<PageCacheShard>> shards_;
  std::atomic<uint64_t> vdl_{0};
  std::atomic<uint64_t> horizon_{0};
};

}  // namespace sextant::compute

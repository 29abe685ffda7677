// VolumeReads: pages as of a read point, from the cache or from one segment, each fetched once.
//
// A miss at read point S is read at R = min(S, VDL), VDL taken after the miss: a version above VDL
// is always cached (pages/page_cache.h), so the page did not change in (R, S]. Connections that
// miss the same page wait for one fetch. What differs between a writer and a reader stands behind
// ReadSource.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/base/instant.h"
#include "compute-node/pages/page_cache.h"
#include "compute-node/pages/page_fetcher.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/pages/parent_volume.h"

namespace sextant::compute {

// Where and at which LSN a read may go to the segments.
struct ReadGrant {
  SegmentId segment;
  VolumeEpoch epoch;
  Lsn read_point;  // at or below VDL; held open until EndRead
  Lsn pg_lsn;      // a segment with this SCL is complete for the read point
  uint32_t page_bytes = 0;
  volume::Geometry geometry;
};

class ReadSource {
 public:
  virtual ~ReadSource() = default;
  // Opens a read point for pages of `pg` as of `at`. An error is what the reader gets.
  virtual absl::StatusOr<ReadGrant> BeginRead(PgId pg, Lsn at) = 0;
  virtual void EndRead(const ReadGrant& grant) = 0;
  // The nodes whose segment is complete for the grant, as far as acknowledgements tell.
  virtual std::vector<NodeIndex> CompleteNodes(const ReadGrant& grant) = 0;
  // Observes how long a fetch took; for metrics.
  virtual void Fetched(absl::Duration latency) = 0;
  // A segment has promised a newer epoch than the grant's.
  virtual void Fenced() = 0;
};

// The protection group of `page`. OUT_OF_RANGE: the page is beyond the volume's end.
absl::StatusOr<PgId> GroupOfPage(const volume::Geometry& geometry, PageNo page);
// See PageVolume::PrefetchWindow. A scan has up to two windows in the cache that it has yet to
// read.
uint64_t PrefetchWindowFor(uint64_t cache_bytes, const volume::Geometry& geometry);
// For a PageFetcher, which does not own its peers.
std::vector<StoragePeer*> PeersOf(const std::vector<std::unique_ptr<StoragePeer>>& peers);

class VolumeReads {
 public:
  using Done = std::function<void(absl::StatusOr<PageRef>)>;

  // All outlive this object. Only a branch has a `parent`.
  VolumeReads(PageCache* cache, PageFetcher* fetcher, ReadSource* source,
              ParentVolume* parent = nullptr);

  ParentVolume* parent() const { return parent_; }

  // `page` (of `pg`) as of `at`. Calls back inside the call on a hit, else on a transport's thread
  // or the page file's.
  // It is fetched until `deadline`; an error comes at most half a second later.
  // If it begins a fetch from the segments, it adds one to `*fetched`.
  void Read(PgId pg, PageNo page, Lsn at, Instant deadline, Done done, uint64_t* fetched = nullptr);
  // The same for a page that the cache has just missed.
  absl::StatusOr<PageRef> ReadBlocking(PgId pg, PageNo page, Lsn at, Instant deadline,
                                       uint64_t* fetched = nullptr);
  // Fetches those of `pages` that the volume has and the cache lacks, in few requests. `each` gets
  // the pages that this call fetches.
  void Prefetch(const volume::Geometry& geometry, const ReadView& view,
                const std::vector<PageNo>& pages, PageUse use = PageUse::kOrdinary,
                const Done& each = nullptr);

  // Fails all reads under way, and later ones, with UNAVAILABLE.
  void Shutdown();

 private:
  struct Waiter {
    Lsn at;
    Instant deadline;
    bool is_first = false;  // whose miss started the fetch
    Done done;
  };
  struct Fetch;

  // From the segments, or from the fetch of `page` that is under way.
  void JoinFetch(PgId pg, PageNo page, Lsn at, Instant deadline, Done done, uint64_t* fetched);
  void PrefetchGroup(PgId pg, const std::vector<PageNo>& pages, const ReadView& view, PageUse use,
                     const Done& each);
  void StartFetch(PgId pg, std::vector<PageNo> pages, Lsn at, Instant deadline, PageUse use);
  void FetchDone(const Fetch& fetch, absl::StatusOr<protocol::ReadPagesReply> reply);
  // Fails those who joined the fetch of `page` and have no time left.
  void ExpireWaiters(PgId pg, PageNo page);
  void PageDone(const Fetch& fetch, PageNo page, const absl::StatusOr<PageRef>& result);

  PageCache& cache_;
  PageFetcher& fetcher_;
  ReadSource& source_;
  ParentVolume* const parent_;
  std::mutex mutex_;
  std::map<PageNo, std::vector<Waiter>> flights_;  // being fetched, and for whom
  bool is_shut_down_ = false;
};

}  // namespace sextant::compute

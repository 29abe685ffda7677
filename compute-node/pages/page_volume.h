// PageVolume: a volume as an engine sees it, pages at read points and atomic appends. Core header.
//
// What the SQLite VFS and VolumeService are written against. The writer implements it over six
// segments (volume/writer_volume.h), tests over memory. A reader (volume/reader_volume.h)
// implements the read half.
//
// Thread-safety: all methods may be called from any thread. Appends are serialised by the caller
// (one writer at a time: the SQL front's write lock); a second appender gets ABORTED if pages
// moved.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/log/lsn.h"
#include "common/page/delta.h"
#include "common/volume/geometry.h"
#include "compute-node/writer/room_use.h"

namespace sextant::compute {

// A page version that stays valid while held, whatever the cache does.
using PageRef = std::shared_ptr<const page::PageImage>;

// An open read point: holds PGMRPL at or below it until destroyed.
class ReadView {
 public:
  virtual ~ReadView() = default;
  virtual Lsn read_point() const = 0;
  // The work of this name has made progress, so the age of the read point starts again, for every
  // view at it. It takes the volume's mutex.
  virtual void Renew(std::string_view /*work*/) const {}

  // How long whoever reads by it waits for a page; zero: it reads what is in memory, and never
  // blocks. Not thread-safe: it is the reader's to set.
  absl::Duration patience() const { return patience_; }
  void SetPatience(absl::Duration patience) {
    patience_ = std::clamp(patience, absl::ZeroDuration(), absl::Hours(24));
  }
  // Counts the pages whose fetch a read or a prefetch by this view begins. It may be null.
  uint64_t* fetch_counter() const { return fetch_counter_; }
  void SetFetchCounter(uint64_t* counter) { fetch_counter_ = counter; }

 private:
  absl::Duration patience_ = absl::Seconds(10);
  uint64_t* fetch_counter_ = nullptr;
};

// One page of a mini-transaction: what it was and what it becomes.
struct PageWrite {
  PageNo page;
  PageRef base;       // the head version that the change was made on
  std::string after;  // whole page; empty: frees it, and it then has zeros
};

class PageVolume {
 public:
  virtual ~PageVolume() = default;

  // The number of groups may grow at any time; everything else is fixed.
  virtual volume::Geometry geometry() const = 0;
  // Highest LSN appended by this writer, durable or not; on a reader, the published VDL.
  virtual Lsn head() const = 0;
  virtual Lsn vdl() const = 0;

  // Opens a view at `read_point`, an LSN that head() or vdl() returned and that is not below every
  // other open view by more than GC allows. OUT_OF_RANGE: snapshot too old, or above head().
  virtual absl::StatusOr<std::unique_ptr<ReadView>> OpenView(Lsn read_point) = 0;

  // Time travel: the read point of the newest commit at or below `lsn`, or of the newest that was
  // durable at `time` by the writer's clock; OpenView takes it from there. OUT_OF_RANGE: snapshot
  // too old, and what the oldest is; or above what can be read here.
  virtual absl::StatusOr<Lsn> AsOfLsn(Lsn lsn) const = 0;
  virtual absl::StatusOr<Lsn> AsOfTime(absl::Time time) const = 0;

  // OUT_OF_RANGE: snapshot too old; the view was ended for its age, and nothing is kept for it.
  virtual absl::Status CheckView(const ReadView&) const { return absl::OkStatus(); }

  // The page as of the view. Blocks on a miss: one round trip to one segment. A page never written
  // is zeros at Lsn{0}. OUT_OF_RANGE: beyond the volume's end, or as CheckView. DEADLINE_EXCEEDED:
  // no complete segment has answered within the view's patience; UNAVAILABLE: nor can one be
  // reached. DATA_LOSS: damaged everywhere it was looked for.
  virtual absl::StatusOr<PageRef> ReadPage(const ReadView& view, PageNo page) = 0;
  // As ReadPage, without blocking: `done` runs inside the call on a hit, else on a transport's
  // thread, where it must not wait for a page. The view need not outlive the call.
  using PageCallback = std::function<void(absl::StatusOr<PageRef>)>;
  virtual void ReadPageAsync(const ReadView& view, PageNo page, PageCallback done) = 0;
  // Returns null unless the page is in memory. It never blocks, and counts as no use of the page.
  virtual PageRef PeekPage(const ReadView& /*view*/, PageNo /*page*/) { return nullptr; }
  // Starts fetching pages that will be wanted soon; never blocks, may do nothing.
  virtual void Prefetch(const ReadView& view, const std::vector<PageNo>& pages) = 0;
  // The same for pages that will be read once, and are not to displace others.
  virtual void PrefetchScan(const ReadView& view, const std::vector<PageNo>& pages) {
    Prefetch(view, pages);
  }
  // How many pages a scan should prefetch at a time.
  virtual uint64_t PrefetchWindow() const { return 64; }
  // How many pages the cache can hold.
  virtual uint64_t CachePages() const { return 8 * PrefetchWindow(); }

  // Whether an append of about `bytes` of redo over `pages` would be taken now. RESOURCE_EXHAUSTED:
  // back-pressure (LAL, the unacknowledged-redo limit, or a volume that is growing to hold the
  // pages, which asking sets going), retry soon. FAILED_PRECONDITION: fenced, this node is no
  // longer the writer. INVALID_ARGUMENT: larger than a mini-transaction may be. OUT_OF_RANGE: a
  // page that the volume may not grow to hold.
  virtual absl::Status CheckAppend(uint64_t bytes, const std::vector<PageNo>& pages) const = 0;

  // Whether the disks that hold `pages` have room for it; no pages stand for all groups.
  // RESOURCE_EXHAUSTED: too few have; the message names those that are full. It lasts until room is
  // made, and what frees pages is taken longest.
  virtual absl::Status CheckRoom(uint64_t /*bytes*/, RoomUse /*use*/,
                                 const std::vector<PageNo>& /*pages*/) const {
    return absl::OkStatus();
  }
  // The same for work that is ready. If the refusal IsRoomHeld, the oldest holds end for as long as
  // the caller asks again, until the space has returned.
  virtual absl::Status MakeRoom(uint64_t bytes, RoomUse use, const std::vector<PageNo>& pages) {
    return CheckRoom(bytes, use, pages);
  }

  // Appends one mini-transaction and returns its commit LSN (its CPL) at once: durable only when
  // vdl() passes it. New versions are visible to views at or above that LSN. Equal pages are
  // dropped; if nothing is left the result is head() and nothing is appended.
  virtual absl::StatusOr<Lsn> Append(std::vector<PageWrite> writes) = 0;

  // Calls `done` once: OK when vdl() >= lsn (at once if it already is). With any error the outcome
  // is unknown, the append may yet become durable: DEADLINE_EXCEEDED when `timeout` passes first,
  // FAILED_PRECONDITION when fenced meanwhile, RESOURCE_EXHAUSTED when too many wait already. May
  // be called on any thread; must not block.
  using DurableCallback = std::function<void(absl::Status)>;
  virtual void WhenDurable(Lsn lsn, absl::Duration timeout, DurableCallback done) = 0;

  // Calls `done` once, in the same way: OK when it is proven that at some moment after this call
  // this node was still the one writer, so that what was read here before is the newest there was;
  // FAILED_PRECONDITION: another one has taken over; DEADLINE_EXCEEDED, UNAVAILABLE: not proven.
  // Whoever waits for an LSN appended after the question came in has that proof already: its
  // acknowledgements are it.
  virtual void WhenCurrent(absl::Duration timeout, DurableCallback done) = 0;
  // Sends the commits that wait for later ones to share their batch (writer/commit_group.h).
  virtual void EndCommitGroup() {}
};

}  // namespace sextant::compute

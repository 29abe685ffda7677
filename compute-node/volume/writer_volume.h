// WriterVolume: the volume as its one writer has it, over six storage nodes. It implements
// PageVolume.
//
// It drives two state machines: Opening until the volume is open, then Writer. Their inputs come
// from the parts that are listed at the end of the class, and from a tick. This class joins the
// parts, runs the life cycle, and ends every step: FinishStep distributes the output under
// the mutex, and sends and calls back after it has released the mutex.
//
// All parts share one mutex (writer_state.h), so a step is atomic. The acknowledgement that makes a
// commit durable runs the commit's callback on the same thread, without a hand-off.
//
// Thread-safety: all methods from any thread. Views must be gone before the volume is destroyed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/run/timer_queue.h"
#include "compute-node/pages/cache_warmer.h"
#include "compute-node/pages/open_read_points.h"
#include "compute-node/pages/page_cache.h"
#include "compute-node/pages/page_fetcher.h"
#include "compute-node/pages/storage_peer.h"
#include "compute-node/redo/followers.h"
#include "compute-node/redo/redo_ring.h"
#include "compute-node/volume/commit_history.h"
#include "compute-node/volume/commit_waits.h"
#include "compute-node/volume/membership_changes.h"
#include "compute-node/volume/read_holds.h"
#include "compute-node/volume/reader_feed.h"
#include "compute-node/volume/served_volume.h"
#include "compute-node/volume/storage_calls.h"
#include "compute-node/volume/storage_streams.h"
#include "compute-node/volume/volume_growth.h"
#include "compute-node/volume/writer_appends.h"
#include "compute-node/volume/writer_reads.h"
#include "compute-node/volume/writer_state.h"
#include "compute-node/volume/writer_volume_options.h"

namespace sextant::compute {

struct VolumeStatus {
  VolumePhase phase = VolumePhase::kWaiting;
  std::string detail;           // what is waited for, also by a growth, or why it failed
  absl::Status error;           // not OK: kFenced, kFailed
  VolumeId volume;              // {0} while unknown
  absl::Duration opening_time;  // so far, or in all
  // When open (or fenced):
  absl::Status verdict;  // Writer::CanCommit
  volume::Geometry geometry;
  std::vector<volume::Membership> memberships;
  WriterProgress progress;
  WriterCounters counters;
  uint64_t network_writes = 0;
  std::vector<FollowerStatus> readers;
  protocol::DurableStep oldest;  // that AsOfLsn and AsOfTime know
  HeldLog::Held held;            // kept for reads, readers' among them, and for time travel
  std::map<std::string, absl::Duration> ended_holds;  // ReadHolds::RecentlyEnded
};

class WriterVolume final : public ServedVolume {
 public:
  // `peers` in the order of options.nodes. INVALID_ARGUMENT: the nodes are not two in each of three
  // zones.
  static absl::StatusOr<std::unique_ptr<WriterVolume>> Make(
      WriterVolumeOptions options, std::vector<std::unique_ptr<StoragePeer>> peers);
  ~WriterVolume() override;  // Shutdown()

  // Connects, founds or recovers, in the background. `on_phase` is told of every change, on any
  // thread.
  void Start(std::function<void(VolumePhase)> on_phase = nullptr);
  // OK once open; DEADLINE_EXCEEDED with what is waited for; the error of kFailed.
  absl::Status WaitUntilOpen(absl::Duration timeout);
  // Waits until what was appended is durable. DEADLINE_EXCEEDED: not in time.
  absl::Status Drain(absl::Duration timeout);
  // Stops all traffic. What waits gets UNAVAILABLE. No callback comes after it returns.
  void Shutdown();
  // For the next role, after Shutdown.
  CacheHandover HandOverCache() const;

  // --- the parts that callers use directly
  ReaderFeed& readers() { return readers_; }
  MembershipChanges& members() { return members_; }
  VolumeGrowth& growth() { return growth_; }
  CommitHistory& history() { return history_; }

  // --- status
  VolumePhase phase() const { return state_.phase(); }
  // OK, or why the volume cannot be used now: UNAVAILABLE with what is waited for,
  // FAILED_PRECONDITION when fenced or refused.
  absl::Status CheckOpen() const override { return state_.CheckOpen(); }
  // The same, and FAILED_PRECONDITION on a mirror, which takes no writes of its own region.
  absl::Status CheckWrites() const { return state_.CheckWrites(); }
  // As CheckOpen, and then Writer::CanCommit.
  absl::Status CanCommit() const;
  // Lists the first `max_pgs` protection groups.
  VolumeStatus status(uint32_t max_pgs = UINT32_MAX) const;
  std::vector<StorageStreams::AckTimes> AckTimes() const { return streams_.AllAckTimes(); }
  VolumeEpoch epoch() const override;
  VolumeId volume() const override;
  HeldLog::Held HeldAbove(Lsn read_point) const override;
  Renewals OpenRenewals() const override;
  // NodeStatus::copy_id of each member of group 0 that has answered since the volume opened.
  std::vector<uint64_t> MemberCopyIds() const;
  PageCacheCounters cache_counters() const { return cache_->counters(); }
  PageFetcherCounters fetch_counters() const { return fetcher_.counters(); }

  // --- reading pages
  volume::Geometry geometry() const override;
  Lsn head() const override { return state_.published_head(); }
  Lsn vdl() const override { return state_.published_vdl(); }
  absl::StatusOr<Lsn> AsOfLsn(Lsn lsn) const override { return history_.AsOfLsn(lsn); }
  absl::StatusOr<Lsn> AsOfTime(absl::Time time) const override { return history_.AsOfTime(time); }
  absl::StatusOr<std::unique_ptr<ReadView>> OpenView(Lsn read_point) override {
    return reads_.OpenView(read_point);
  }
  // Its hold ends only if commits need the room.
  absl::StatusOr<std::unique_ptr<ReadView>> OpenArchiveView(Lsn read_point) {
    return reads_.OpenView(read_point, /*is_of_archive=*/true);
  }
  absl::Status CheckView(const ReadView& view) const override {
    return points_.CheckKept(view.read_point());
  }
  absl::StatusOr<PageRef> ReadPage(const ReadView& view, PageNo page) override {
    return reads_.ReadPage(view, page);
  }
  void ReadPageAsync(const ReadView& view, PageNo page, VolumeReads::Done done) override {
    reads_.ReadPageAsync(view, page, std::move(done));
  }
  void Prefetch(const ReadView& view, const std::vector<PageNo>& pages) override {
    reads_.Prefetch(view, pages, PageUse::kOrdinary);
  }
  void PrefetchScan(const ReadView& view, const std::vector<PageNo>& pages) override {
    reads_.Prefetch(view, pages, PageUse::kScan);
  }
  PageRef PeekPage(const ReadView& view, PageNo page) override {
    return cache_->Peek(page, view.read_point());
  }
  uint64_t CachePages() const override { return options_.page_cache_bytes / geometry().page_bytes; }
  uint64_t PrefetchWindow() const override {
    return PrefetchWindowFor(options_.page_cache_bytes, geometry());
  }
  absl::StatusOr<WrittenPages> ReadWritten(const ReadView& view, PageNo from) override {
    return reads_.ReadWritten(view, from);
  }
  // Whether the newest version of the page is cached.
  bool HasHead(PageNo page) const { return cache_->Head(page) != nullptr; }
  // Whether `lsn`, which a read at head() has returned for the page, is still its newest version.
  bool IsNewest(PageNo page, Lsn lsn) const { return appends_.IsNewest(page, lsn); }
  // The newest version of the page; null if it is not cached.
  PageRef CachedHead(PageNo page) { return cache_->Get(page, head()); }

  // --- committing
  absl::Status CheckAppend(uint64_t bytes, const std::vector<PageNo>& pages) const override;
  absl::Status CheckRoom(uint64_t bytes, RoomUse use,
                         const std::vector<PageNo>& pages) const override;
  absl::Status MakeRoom(uint64_t bytes, RoomUse use, const std::vector<PageNo>& pages) override;
  absl::StatusOr<Lsn> Append(std::vector<PageWrite> writes) override {
    return appends_.Append(std::move(writes), /*is_gathered=*/false);
  }
  // The same for one of several that a caller has at hand: they share a batch, which leaves with
  // the caller's WhenDurable of the last of them, or with whatever else happens before.
  absl::StatusOr<Lsn> AppendGathered(std::vector<PageWrite> writes) {
    return appends_.Append(std::move(writes), /*is_gathered=*/true);
  }
  void WhenDurable(Lsn lsn, absl::Duration timeout, DurableCallback done) override {
    waits_.WhenDurable(lsn, timeout, std::move(done));
  }
  void WhenCurrent(absl::Duration timeout, DurableCallback done) override {
    waits_.WhenCurrent(timeout, std::move(done));
  }
  void EndCommitGroup() override { appends_.EndCommitGroup(); }

  // --- reading the log (log_tail.h)
  // Redo above `after` that is still in memory, durable mini-transactions only; see RedoRing::Read.
  bool RecentRedo(Lsn after, uint64_t max_bytes,
                  std::vector<std::shared_ptr<const AppendedMtr>>* out) const;
  // The pages written above `after`, durable or not. Empty: that redo is no longer in memory.
  std::optional<std::vector<PageNo>> PagesChangedAfter(Lsn after) const;
  // One group's log, read from a complete member, others tried in turn. Blocks.
  absl::StatusOr<protocol::ReadLogReply> ReadLog(PgId pg, Lsn after, Lsn through,
                                                 uint64_t max_bytes) {
    return reads_.ReadLog(pg, after, through, max_bytes);
  }
  // What another region needs to keep this volume's log.
  absl::StatusOr<protocol::VolumeClaim> Claim();

  // Keeps the log and the pages from this commit on, as far as they are left, and without a limit
  // in time. Replaces the last call's commit. `named` has the positions of those that are not lost.
  void KeepForConsumers(std::optional<Lsn> from, std::map<std::string, Lsn> named = {}) {
    const WriterState::Lock lock = state_.lock();
    holds_.KeepForConsumers(from, std::move(named));
  }

  // --- on a mirror, which keeps another region's log (Adoption)
  // Appends that region's next mini-transaction at the LSNs that it has there, and takes `changes`
  // if it succeeds. Errors as CheckAppend; INVALID_ARGUMENT: it was appended before.
  absl::Status AppendCopy(Lsn first_lsn, std::vector<page::PageChange>* changes) {
    return appends_.AppendCopy(first_lsn, changes);
  }
  // Whether pages must be copied from that region before any is read (RecoveredVolume).
  bool IsCopyDoubtful() const;
  // `tell` is called with every tick, on the timers' thread, from the moment this mirror must open
  // the volume again under a new term (Writer::must_reopen).
  void WhenMustReopen(std::function<void()> tell);

 private:
  struct Effects;

  WriterVolume(WriterVolumeOptions options, const volume::Membership& membership,
               std::vector<std::unique_ptr<StoragePeer>> peers);

  void Tick();
  void FollowNodes();
  // Lists the groups a few at a time, so that no commit waits for all of them.
  void AddGroups(uint32_t count, VolumeStatus* status) const;
  void FinishStep(WriterState::Lock lock, Effects* effects);
  void CarryOut(Effects* effects);
  // With the mutex.
  void SettleOpening(Effects* effects);
  void SettleWriter(Effects* effects);
  absl::Status CheckMembersAreKnown() const;
  void Open();
  void StartWarmer();
  void PublishWatermarks();

  const WriterVolumeOptions options_;
  const Instant started_at_;
  std::function<void(VolumePhase)> on_phase_;  // constant after Start

  // These have locks of their own.
  run::TimerQueue timers_;
  const std::shared_ptr<PageCache> cache_;
  PageFetcher fetcher_;

  Instant next_connection_check_;  // of Tick

  WriterState state_;  // its mutex guards what follows
  Instant next_opening_report_;
  absl::Status reported_verdict_;
  Instant busy_at_;  // the last tick that saw work
  Lsn head_at_tick_;
  std::function<void()> tell_must_reopen_;

  // Each of these is used by more than one part.
  OpenReadPoints points_;
  RedoRing ring_;
  Followers followers_;

  // The parts. None calls a part that is declared below it.
  StorageStreams streams_;
  StorageCalls calls_;
  MembershipChanges members_;
  VolumeGrowth growth_;
  CommitHistory history_;
  ReadHolds holds_;
  WriterReads reads_;
  WriterAppends appends_;
  CommitWaits waits_;
  ReaderFeed readers_;
  CacheWarmer warmer_{this, cache_.get(), reads_.pages()};
};

}  // namespace sextant::compute

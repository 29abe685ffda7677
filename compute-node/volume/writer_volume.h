// WriterVolume: the volume as its one writer has it, over six storage nodes. PageVolume's
// implementation.
//
// A shell. One mutex guards the machines: Opening until the volume is open, then Writer. Inputs
// come from transports, callers and a tick; duties leave in the order in which the machine gave
// them. Nothing that may call out (transports, callbacks) runs under the mutex. An acknowledgement
// that makes a commit durable runs that commit's callback on the thread that brought it: one hop
// from ack to reply.
//
// The pages of a commit are published to the cache under the same mutex that moves head() and
// vdl(), so a read point never shows a commit whose pages are not there.
//
// Thread-safety: all methods from any thread. Views must be gone before the volume is destroyed.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/recovery/opening.h"
#include "common/run/thread.h"
#include "common/run/timer_queue.h"
#include "compute-node/pages/page_cache.h"
#include "compute-node/pages/page_fetcher.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/pages/reads_warning.h"
#include "compute-node/pages/storage_peer.h"
#include "compute-node/pages/volume_reads.h"
#include "compute-node/redo/commit_clock.h"
#include "compute-node/redo/commit_times.h"
#include "compute-node/redo/followers.h"
#include "compute-node/redo/redo_ring.h"
#include "compute-node/volume/growth_waits.h"
#include "compute-node/volume/outbox.h"
#include "compute-node/volume/redo_feed.h"
#include "compute-node/volume/served_volume.h"
#include "compute-node/volume/wait_table.h"
#include "compute-node/writer/held_log.h"
#include "compute-node/writer/stand_ins.h"
#include "compute-node/writer/writer.h"

namespace sextant::compute {

struct WriterVolumeOptions {
  // In the order of the peers: the six that a volume is founded on, then the spares.
  std::vector<volume::Member> nodes;
  // What to make if the nodes hold no volume; nullopt: then refuse.
  std::optional<volume::Geometry> create;
  WriterOptions writer;
  Recovery::Options recovery;
  PageFetcher::Options fetch;
  uint64_t page_cache_bytes = 256ull << 20;
  int page_cache_shards = 16;
  // Of recent redo in memory, for readers and those who tail the log.
  uint64_t redo_ring_bytes = 64ull << 20;
  MtrLimits mtr_limits;
  // `followers.hold` is also how long readers have, after an opening, to come back to what they
  // were reading.
  Followers::Options followers;
  // A reader is sent something at most this often.
  absl::Duration feed_interval = absl::Milliseconds(1);
  // For time travel: everything is kept as it was so long ago.
  absl::Duration retain;
  // A read that needs the volume as it was longer ago is ended, here and on readers, unless that is
  // retained anyway: it would keep ever more log. Zero: none is.
  absl::Duration max_snapshot_age = absl::Hours(1);
  // A storage node that stays away for so long is replaced by a spare of its zone. Zero: only when
  // somebody asks for it.
  absl::Duration replace_after;
  // Where that is not zero, a node that answers without its segment replaces itself after so long.
  // Zero: only when somebody asks for it.
  absl::Duration replace_lost_after;
  // The log warns when reads hold so much redo.
  uint64_t large_held_bytes = 256ull << 20;
  // The commits that this node knew of as a reader (ReaderVolume::History).
  std::vector<protocol::DurableStep> history;
  absl::Duration tick = absl::Milliseconds(10);
  // While it opens, nodes that have not answered are asked again so often.
  absl::Duration opening_retry = absl::Milliseconds(500);
  // A view may be opened this long after head() or vdl() returned its read point, at least.
  absl::Duration read_point_grace = absl::Seconds(1);
  // For metrics; called on any thread, must be quick. May be empty.
  std::function<void(absl::Duration)> on_durable;  // from WhenDurable to its OK
  std::function<void(absl::Duration)> on_fetched;  // a page read from segments
  std::function<void(absl::Duration)> on_grown;    // protection groups added, one step
  // For the log: whose reads on this node hold redo. On the timers' thread; may ask the volume.
  std::function<std::string()> name_sessions;
  // For who judges the machines: after each of their inputs, with the volume's mutex held. There is
  // a writer once the volume is open. May be empty.
  std::function<void(const Opening&, const Writer*)> on_step;
};

enum class VolumePhase { kWaiting, kCreating, kRecovering, kOpen, kFenced, kFailed, kShutDown };
const char* PhaseName(VolumePhase phase);  // "waiting", "creating", "recovering", "open", ...

struct VolumeStatus {
  VolumePhase phase = VolumePhase::kWaiting;
  std::string detail;           // what is waited for, also by a growth, or why it failed
  absl::Status error;           // not OK: kFenced, kFailed
  VolumeId volume;              // {0} while unknown
  absl::Duration opening_time;  // so far, or in all
  // When open (or fenced):
  volume::Geometry geometry;
  std::vector<volume::Membership> memberships;
  WriterProgress progress;
  WriterCounters counters;
  std::vector<FollowerStatus> readers;
  protocol::DurableStep oldest;  // that AsOfLsn and AsOfTime know
  HeldLog::Held held;            // kept for reads, readers' among them, and for time travel
};

class WriterVolume final : public ServedVolume, private ReadSource {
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

  VolumePhase phase() const { return phase_; }
  // OK, or why the volume cannot be used now: UNAVAILABLE with what is waited for,
  // FAILED_PRECONDITION when fenced or refused.
  absl::Status CheckOpen() const override;
  VolumeStatus status() const;
  PageCacheCounters cache_counters() const { return cache_.counters(); }
  PageFetcherCounters fetch_counters() const { return fetcher_.counters(); }

  void ReadPageAsync(const ReadView& view, PageNo page, VolumeReads::Done done) override;
  HeldLog::Held HeldAbove(Lsn read_point) const override;

  // Whether the newest version of every page is cached.
  bool HasHeads(const std::vector<PageNo>& pages) const;
  VolumeEpoch epoch() const override;
  VolumeId volume() const override;
  // NodeStatus::copy_id of each member of group 0 that has answered since the volume opened.
  std::vector<uint64_t> MemberCopyIds() const;

  // Replaces the segment of `pg` on node `from` by one on node `to`; membership_changer.h has the
  // rules. `done`, on any thread: OK when the change is under way; status() tells how far it is.
  // NOT_FOUND: no such group, member or storage node; UNAVAILABLE: ask again.
  void ReplaceSegment(PgId pg, const std::string& from, const std::string& to, bool hold,
                      std::function<void(absl::Status)> done);
  // OK: it will be undone.
  absl::Status UndoReplacement(PgId pg, const std::string& from);

  // Redo above `after` that is still in memory, durable mini-transactions only; see RedoRing::Read.
  bool RecentRedo(Lsn after, uint64_t max_bytes,
                  std::vector<std::shared_ptr<const AppendedMtr>>* out) const;
  // The recorded time of a commit. NOT_FOUND: it is not known here. UNAVAILABLE: not yet.
  absl::StatusOr<int64_t> CommitTimeOf(Lsn commit) const;
  // VDL, and a time through which no commit above it was made. Time 0: a mirror knows none.
  protocol::DurableStep CompleteThrough() const;
  // One member's log, read from a complete member, others tried in turn. Blocks.
  absl::StatusOr<protocol::ReadLogReply> ReadLog(PgId pg, Lsn after, Lsn through,
                                                 uint64_t max_bytes);

  // --- readers: the redo stream (redo/followers.h)
  // `follower` is given messages until it is ended; FollowerSent asks for the next. Errors as
  // CheckOpen and Followers::Add.
  absl::StatusOr<FollowerId> Follow(const protocol::FollowHello& hello,
                                    std::shared_ptr<RedoFollower> follower);
  void FollowerProgressed(FollowerId id, const protocol::FollowProgress& progress);
  void FollowerSent(FollowerId id);
  // The reader's end is gone: no call reaches `follower` that has not begun already.
  void StopFollowing(FollowerId id);

  // --- regions
  // OK: the volume is open, and takes what is written here. FAILED_PRECONDITION too where it keeps
  // another region's log.
  absl::Status CheckWrites() const;
  // For another region that is to keep this volume's log.
  absl::StatusOr<protocol::VolumeClaim> Claim();
  // `tell` is called with every tick, on the timers' thread, from the moment this mirror must open
  // the volume again under a new term (Writer::must_reopen).
  void WhenMustReopen(std::function<void()> tell);
  // Since when storage nodes have been missing, to be carried over to the next opening.
  StandIns::Absences absences() const;
  void ResumeAbsences(const StandIns::Absences& absences);
  // Whether pages must be copied from another region before any is read (RecoveredVolume).
  bool IsCopyDoubtful() const;
  // Where this volume keeps another region's log (Adoption): its next mini-transaction, at the LSNs
  // that it has there; `changes` are taken if it is OK. Errors as CheckAppend; INVALID_ARGUMENT: it
  // was appended before.
  absl::Status AppendCopy(Lsn first_lsn, std::vector<page::PageChange>* changes);
  // Every commit that the other region acknowledged before this time has been appended here.
  void NoteOriginComplete(int64_t time_us);

  // --- PageVolume
  volume::Geometry geometry() const override;
  Lsn head() const override { return Lsn(head_.load(std::memory_order_acquire)); }
  Lsn vdl() const override { return Lsn(vdl_.load(std::memory_order_acquire)); }
  absl::StatusOr<std::unique_ptr<ReadView>> OpenView(Lsn read_point) override;
  absl::StatusOr<Lsn> AsOfLsn(Lsn lsn) const override;
  absl::StatusOr<Lsn> AsOfTime(absl::Time time) const override;
  absl::Status CheckView(const ReadView& view) const override;
  absl::StatusOr<PageRef> ReadPage(const ReadView& view, PageNo page) override;
  void Prefetch(const ReadView& view, const std::vector<PageNo>& pages) override;
  absl::Status CheckAppend(uint64_t bytes, const std::vector<PageNo>& pages) const override;
  absl::Status CheckRoom(uint64_t bytes, RoomUse use) const override;
  absl::StatusOr<Lsn> Append(std::vector<PageWrite> writes) override;
  // The same for one of several that a caller has at hand: they share a batch, which leaves with
  // the caller's WhenDurable of the last of them, or with whatever else happens before.
  absl::StatusOr<Lsn> AppendGathered(std::vector<PageWrite> writes);
  void WhenDurable(Lsn lsn, absl::Duration timeout, DurableCallback done) override;
  void WhenCurrent(absl::Duration timeout, DurableCallback done) override;
  // Calls `done` once: OK when the volume holds the page, which makes it grow if need be (at once
  // if it already does); OUT_OF_RANGE: it never will; RESOURCE_EXHAUSTED: not within `timeout`;
  // otherwise as CheckOpen. On any thread; must not block.
  void WhenGrown(PageNo page, absl::Duration timeout, DurableCallback done);

 private:
  // A node that does not answer in so long is taken for absent, and asked again later.
  static constexpr absl::Duration kCallTimeout = absl::Seconds(3);
  // What a record costs beside its payload, about: for back-pressure and the limit of a
  // mini-transaction.
  static constexpr uint64_t kRecordOverheadBytes = 48;

  class View;
  class Effects;  // what must be done once the mutex is released
  struct PreparedAppend {
    std::vector<PageWrite> writes;  // `after` moved to `images`
    std::vector<page::PageChange> changes;
    std::vector<PageNo> pages;
    uint64_t bytes = 0;
    std::vector<std::shared_ptr<page::PageImage>> images;
    bool is_gathered = false;
    Lsn first_lsn, commit_lsn;  // once appended
  };

  struct Node {
    Node(volume::Member member, std::unique_ptr<StoragePeer> peer)
        : member(std::move(member)), peer(std::move(peer)), outbox(this->peer.get()) {}
    volume::Member member;
    std::unique_ptr<StoragePeer> peer;
    Outbox outbox;
    bool is_up = false;
    uint64_t connection = 0;  // counts ups and downs, so that late answers are known
    std::optional<uint64_t> copy_id;
  };

  WriterVolume(WriterVolumeOptions options, volume::Membership membership,
               std::vector<std::unique_ptr<StoragePeer>> peers);

  // --- opening and duties (writer_volume.cc, writer_volume_nodes.cc)
  void Tick();
  // Takes the machine's duties and moves phase, head and VDL; `effects` carries out the rest.
  void Settle(Effects* effects);
  void FollowOpening(Effects* effects);
  void PublishPoints();
  // Since the last call: whether readers have something to be sent.
  bool HasRedoNews();
  absl::Status BecomeOpen(const RecoveredVolume& recovered);
  // Takes note of groups that the writer has and this object does not know yet.
  void FollowGrowth(Effects* effects);
  void ReleaseGrown(Effects* effects);
  void SetPhase(VolumePhase phase, Effects* effects);
  void TellPhases();
  void Perform(Opening::Duty duty);
  void PerformRaise(const WriterOutput::RaiseEpoch& raise);
  void PerformCreate(const WriterOutput::CreateSegment& create);
  void PerformDrop(const WriterOutput::DropSegment& drop);
  void NodeUp(NodeIndex node);
  void NodeDown(NodeIndex node, const absl::Status& why);
  void NodeAcked(NodeIndex node, const protocol::AppendAck& ack);
  void NodeAnswered(NodeIndex node, const protocol::EpochAnswer& answer);
  void AskForMembers(NodeIndex node, uint64_t connection);
  void MembersAnswered(NodeIndex node, uint64_t connection,
                       const absl::StatusOr<protocol::NodeStatus>& reply);
  std::optional<NodeIndex> NodeNamed(const std::string& name) const;
  std::optional<NodeIndex> NodeOf(MemberAddress member) const;
  std::string WhyNotOpen() const;
  // Only once open; without the mutex.
  volume::Geometry OpenGeometry() const;

  // --- storage nodes that stay away (writer_volume_stand_ins.cc)
  bool LookForStandIns();  // true: members are changing
  void WatchForStandIns();

  // --- readers (writer_volume_readers.cc)
  struct Outgoing;
  bool FeedReaders();
  std::vector<Outgoing> PlanFeed();
  void Encode(Outgoing* out);
  void FinishFeed(std::vector<Outgoing>* all);
  RedoFeedState FeedState();
  void EndReaders(const absl::Status& why);

  // --- commit times (writer_volume_times.cc)
  void ResumeTimes();
  void LoadTimes();
  protocol::DurableStep TimeOfCopy(Lsn commit, const page::PageChange& last);
  void NoteCommitTimes();
  int64_t CompleteMicros() const;

  // --- what reads hold (writer_volume_holds.cc)
  void MoveReadPointGrace();
  void MoveReadersHold(Instant now);
  void HoldFor(Lsn read_point);
  std::optional<Lsn> Retained() const;
  std::optional<Lsn> LowestRead() const;
  Lsn OldestToHold() const;
  void EndReadsBelow(Lsn oldest);
  void WatchReads();

  // --- reading and appending (writer_volume_pages.cc)
  absl::StatusOr<ReadGrant> BeginRead(PgId pg, Lsn at) override;
  void EndRead(const ReadGrant& grant) override;
  std::vector<NodeIndex> CompleteNodes(const ReadGrant& grant) override;
  void Fetched(absl::Duration latency) override;
  void Fenced() override;
  // Whether segments have granted the leases that spare a reply the proof.
  bool HoldsLease();
  // Parks `done` and lets `ask` put the question to the writer's machine.
  void Wait(DurableCallback done, bool is_commit,
            const std::function<void(WaitToken, Instant now)>& ask);
  Lsn LowestPoint() const;
  void OpenPoint(Lsn lsn);
  void ClosePoint(Lsn lsn);
  absl::StatusOr<Lsn> AppendWrites(std::vector<PageWrite> writes, bool is_gathered);
  absl::StatusOr<Lsn> AppendPrepared(PreparedAppend* append);
  absl::Status CheckPrepared(const PreparedAppend& append);
  absl::Status CheckGoesOn() const;
  void AppendPart(PreparedAppend* append, size_t begin, size_t end);
  // All of it has its LSNs.
  void Appended(AppendedMtr mtr, const protocol::DurableStep& time);

  const WriterVolumeOptions options_;
  const volume::Membership membership_;
  const Instant started_at_;
  Instant next_report_;  // of the tick's thread
  run::TimerQueue timers_;
  std::vector<std::unique_ptr<Node>> nodes_;  // by NodeIndex
  PageCache cache_;
  PageFetcher fetcher_;
  VolumeReads reads_;
  std::function<void(VolumePhase)> on_phase_;

  std::atomic<VolumePhase> phase_{VolumePhase::kWaiting};
  std::atomic<uint64_t> head_{0};
  std::atomic<uint64_t> vdl_{0};
  std::atomic<uint64_t> pgmrpl_{0};
  std::atomic<uint32_t> pg_count_{0};  // of recovered_'s geometry, as it has grown since

  mutable std::mutex mutex_;  // of all that follows
  std::unique_ptr<Opening> opening_;
  std::unique_ptr<Writer> writer_;
  // Written before phase_ becomes kOpen, constant from then on; groups that were added since, and
  // changes of members, are the writer's to tell.
  std::optional<RecoveredVolume> recovered_;
  std::vector<VolumePhase> untold_phases_;  // for on_phase_, in order; one thread tells them
  bool is_telling_phases_ = false;
  GrowthWaits growth_waits_;
  StandIns stand_ins_;
  std::vector<StandIns::Step> last_stand_ins_;  // of the look before
  std::function<void()> tell_must_reopen_;
  Instant grows_since_ = Instant::Max();  // Max: no growth is under way
  absl::Status error_;
  Instant opened_at_;
  WaitTable waits_;
  RedoRing ring_;
  RedoFeed feed_;
  MtrEncoder encoder_;  // of the feed's thread
  std::atomic<bool> has_readers_{false};
  Followers followers_;
  struct Ending {
    std::shared_ptr<RedoFollower> follower;
    absl::Status why;
  };
  std::map<FollowerId, std::shared_ptr<RedoFollower>> readers_;
  std::vector<Ending> endings_;  // for the feed's thread
  uint64_t next_follower_ = 1;
  std::pair<Lsn, Lsn> fed_;                     // head and VDL at which the feed was woken last
  std::vector<MembershipEpoch> shape_members_;  // by PG, at shape_version_
  uint64_t shape_version_ = 0;
  CommitTimes times_;
  CommitClock clock_;
  std::deque<protocol::DurableStep> undurable_;  // commits above VDL
  protocol::DurableStep opened_;                 // VDL and time of the opening; constant from then
  bool is_loading_times_ = false;                // of the commits before the opening
  run::Condition times_wake_;
  run::Thread times_loader_;
  // Of a mirror. The marks are NoteOriginComplete's times that wait for VDL.
  StampReader copied_stamps_;
  std::deque<protocol::DurableStep> origin_marks_;
  int64_t origin_complete_us_ = 0;
  std::optional<Lsn> readers_hold_;  // open as a read point, for readers and for time travel
  Instant readers_return_by_;        // what they held before this opening is kept so long
  Lsn opening_pgmrpl_;
  HeldLog held_log_;
  HeldLogAlarm held_alarm_;
  ReadsWarning reads_warning_;  // for the next tick
  // The newest LSN of every page written since this node opened the volume: what the base of a
  // write is held against. A page that is not here is as recovery left it.
  absl::flat_hash_map<PageNo, Lsn> written_;
  bool is_appending_ = false;  // parts of a mini-transaction are missing
  // Open read points of views and reads, with their counts. `grace_`, ascending: those held for
  // callers that have an LSN and have not opened their view yet.
  std::map<Lsn, int> points_;
  std::vector<Lsn> grace_;
  Instant next_grace_;
  bool is_shut_down_ = false;
};

}  // namespace sextant::compute

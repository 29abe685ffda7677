// WriterVolume as an engine uses it: views, page reads, appends, waiting for durability.
#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/clock.h"
#include "common/run/outcome.h"
#include "compute-node/volume/effects.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::compute {
namespace {

// Of one step under the mutex: about a millisecond of work.
constexpr size_t kPartPages = 256;
constexpr absl::Duration kPartPause = absl::Microseconds(100);

constexpr absl::Duration kReadLogTimeout = absl::Seconds(5);

absl::Status ShutDownError() { return absl::UnavailableError("this node is shutting down"); }

}  // namespace

class WriterVolume::View final : public ReadView {
 public:
  View(WriterVolume* volume, Lsn read_point) : volume_(*volume), read_point_(read_point) {
    SetPatience(volume_.options_.fetch.deadline);
  }
  ~View() override {
    std::lock_guard lock(volume_.mutex_);
    volume_.ClosePoint(read_point_);
  }
  Lsn read_point() const override { return read_point_; }

 private:
  WriterVolume& volume_;
  const Lsn read_point_;
};

void WriterVolume::OpenPoint(Lsn lsn) {
  ++points_[lsn];
  writer_->OpenReadPoint(lsn);
}

void WriterVolume::ClosePoint(Lsn lsn) {
  const auto point = points_.find(lsn);
  SEXTANT_CHECK(point != points_.end());
  if (--point->second == 0) points_.erase(point);
  writer_->CloseReadPoint(lsn);
}

// Of those that can still be read.
Lsn WriterVolume::LowestPoint() const {
  const auto point = points_.lower_bound(writer_->pgmrpl());
  return point == points_.end() ? writer_->vdl() : std::min(point->first, writer_->vdl());
}

absl::StatusOr<std::unique_ptr<ReadView>> WriterVolume::OpenView(Lsn read_point) {
  RETURN_IF_ERROR(CheckOpen());
  std::lock_guard lock(mutex_);
  if (read_point > writer_->head()) {
    return absl::OutOfRangeError(
        Text("read point ", read_point, " is above the last commit, ", writer_->head()));
  }
  if (read_point < writer_->pgmrpl()) return SnapshotTooOld(read_point, writer_->pgmrpl());
  OpenPoint(read_point);
  return std::make_unique<View>(this, read_point);
}

absl::Status WriterVolume::CheckView(const ReadView& view) const {
  const Lsn floor(pgmrpl_.load(std::memory_order_acquire));
  return view.read_point() < floor ? SnapshotTooOld(view.read_point(), floor) : absl::OkStatus();
}

absl::StatusOr<PageRef> WriterVolume::ReadPage(const ReadView& view, PageNo page) {
  RETURN_IF_ERROR(CheckView(view));
  if (PageRef hit = cache_.Get(page, view.read_point())) return hit;
  RETURN_IF_ERROR(CheckOpen());
  const volume::Geometry geometry = OpenGeometry();
  if (!geometry.Contains(page)) {
    return absl::OutOfRangeError(
        Text("page ", page, " is beyond the volume's end, ", geometry.PageCount(), " pages"));
  }
  return reads_.ReadBlocking(geometry.PgOf(page), page, view.read_point(),
                             rpc::SteadyNow() + view.patience());
}

void WriterVolume::ReadPageAsync(const ReadView& view, PageNo page, VolumeReads::Done done) {
  if (absl::Status open = CheckOpen(); !open.ok()) return done(std::move(open));
  if (absl::Status kept = CheckView(view); !kept.ok()) return done(std::move(kept));
  const volume::Geometry geometry = OpenGeometry();
  if (!geometry.Contains(page)) {
    return done(absl::OutOfRangeError(
        Text("page ", page, " is beyond the volume's end, ", geometry.PageCount(), " pages")));
  }
  reads_.Read(geometry.PgOf(page), page, view.read_point(), rpc::SteadyNow() + view.patience(),
              std::move(done));
}

void WriterVolume::Prefetch(const ReadView& view, const std::vector<PageNo>& pages) {
  if (phase_.load(std::memory_order_acquire) != VolumePhase::kOpen) return;
  const volume::Geometry geometry = OpenGeometry();
  std::map<PgId, std::vector<PageNo>> by_pg;
  for (PageNo page : pages) {
    if (geometry.Contains(page)) by_pg[geometry.PgOf(page)].push_back(page);
  }
  const Instant deadline = rpc::SteadyNow() + view.patience();
  for (const auto& [pg, group] : by_pg) reads_.Prefetch(pg, group, view.read_point(), deadline);
}

absl::StatusOr<ReadGrant> WriterVolume::BeginRead(PgId pg, Lsn at) {
  std::lock_guard lock(mutex_);
  if (is_shut_down_) return absl::UnavailableError("this node is shutting down");
  if (writer_->is_fenced()) return error_;
  ReadGrant grant;
  grant.segment = {recovered_->descriptor.volume, pg};
  grant.epoch = recovered_->epoch;
  grant.read_point = std::min(at, writer_->vdl());
  // The last LSN of the protection group at VDL: as much as it needs at the read point, or more,
  // but never more than the read point itself asks for.
  grant.pg_lsn = std::min((*writer_->DurableTails())[pg.value()], grant.read_point);
  grant.page_bytes = recovered_->descriptor.geometry.page_bytes;
  OpenPoint(grant.read_point);
  return grant;
}

void WriterVolume::EndRead(const ReadGrant& grant) {
  std::lock_guard lock(mutex_);
  ClosePoint(grant.read_point);
}

std::vector<NodeIndex> WriterVolume::CompleteNodes(const ReadGrant& grant) {
  std::vector<NodeIndex> nodes;
  std::lock_guard lock(mutex_);
  for (quorum::Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
    const MemberAddress address{grant.segment.pg, slot};
    const std::optional<NodeIndex> node = NodeOf(address);
    if (!node) continue;
    const MemberProgress member = writer_->Member(address);
    if (IsReachable(member.state) && member.scl >= grant.pg_lsn) nodes.push_back(*node);
  }
  return nodes;
}

void WriterVolume::Fetched(absl::Duration latency) {
  if (options_.on_fetched) options_.on_fetched(latency);
}

absl::Status WriterVolume::CheckAppend(uint64_t bytes, const std::vector<PageNo>& pages) const {
  RETURN_IF_ERROR(CheckWrites());
  std::lock_guard lock(mutex_);
  // What a growth asks for leaves with the next tick.
  return writer_->CheckAppend(bytes, pages);
}

absl::Status WriterVolume::CheckRoom(uint64_t bytes, RoomUse use) const {
  RETURN_IF_ERROR(CheckOpen());
  std::lock_guard lock(mutex_);
  return writer_->CheckRoom(bytes, use);
}

absl::StatusOr<Lsn> WriterVolume::Append(std::vector<PageWrite> writes) {
  return AppendWrites(std::move(writes), /*is_gathered=*/false);
}

absl::StatusOr<Lsn> WriterVolume::AppendGathered(std::vector<PageWrite> writes) {
  return AppendWrites(std::move(writes), /*is_gathered=*/true);
}

absl::StatusOr<Lsn> WriterVolume::AppendWrites(std::vector<PageWrite> writes, bool is_gathered) {
  RETURN_IF_ERROR(CheckWrites());
  const uint32_t page_bytes = recovered_->descriptor.geometry.page_bytes;
  std::vector<page::PageChange> changes;
  std::vector<PageNo> pages;
  uint64_t bytes = 0;
  std::erase_if(writes, [&](const PageWrite& write) {
    if (!write.base || write.after.size() != page_bytes) return false;  // refused below
    page::Diff diff = page::DiffPages(write.base->bytes, write.after);
    if (diff.payload.empty()) return true;
    bytes += diff.payload.size() + kRecordOverheadBytes;
    pages.push_back(write.page);
    changes.push_back({write.page, write.base->lsn, diff.is_full_image, std::move(diff.payload)});
    return false;
  });
  if (changes.size() != writes.size()) {
    return absl::InvalidArgumentError(
        Text("a page write has no base, or its page is not of ", page_bytes, " bytes"));
  }
  if (changes.empty()) return head();
  PreparedAppend append{.writes = std::move(writes),
                        .changes = std::move(changes),
                        .pages = std::move(pages),
                        .bytes = bytes,
                        .is_gathered = is_gathered};
  for (PageWrite& write : append.writes) {
    append.images.push_back(
        std::make_shared<page::PageImage>(page::PageImage{Lsn(0), std::move(write.after)}));
  }
  return AppendPrepared(&append);
}

// A large one goes in part by part, and leaves as it does: acknowledgements, reads and other
// sessions get the mutex in between. Nobody sees any of it before its last part.
absl::StatusOr<Lsn> WriterVolume::AppendPrepared(PreparedAppend* append) {
  const size_t size = append->changes.size();
  const size_t part = append->is_gathered ? size : kPartPages;
  for (size_t begin = 0;; begin += part) {
    const size_t end = std::min(begin + part, size);
    Effects effects(this);
    {
      std::lock_guard lock(mutex_);
      RETURN_IF_ERROR(begin == 0 ? CheckPrepared(*append) : CheckGoesOn());
      AppendPart(append, begin, end);
      if (!append->is_gathered) Settle(&effects);
    }
    effects.Run();
    if (end == size) return append->commit_lsn;
    // Else this thread would have the mutex again before those that wait for it are awake.
    run::Pause(kPartPause);
  }
}

absl::Status WriterVolume::CheckPrepared(const PreparedAppend& append) {
  if (is_shut_down_) return ShutDownError();
  for (const PageWrite& write : append.writes) {
    const auto newest = written_.find(write.page);
    if (newest != written_.end() && newest->second != write.base->lsn) {
      return absl::AbortedError(Text("page ", write.page, " was changed at lsn ", newest->second,
                                     " after it was read at lsn ", write.base->lsn,
                                     ": start over"));
    }
  }
  RETURN_IF_ERROR(writer_->CheckAppend(append.bytes, append.pages));
  if (!is_appending_) return absl::OkStatus();
  return absl::AbortedError("a large mini-transaction is being appended: start over");
}

// Of what lacks its last part nothing is left after the next recovery.
absl::Status WriterVolume::CheckGoesOn() const {
  if (is_shut_down_) return ShutDownError();
  return writer_->is_fenced() ? error_ : absl::OkStatus();
}

void WriterVolume::AppendPart(PreparedAppend* append, size_t begin, size_t end) {
  const size_t size = append->changes.size();
  const Lsn prev_lsn = writer_->head();
  const int64_t time_us = end < size
                              ? 0
                              : clock_.Stamp(absl::ToUnixMicros(run::WallTime()),
                                             append->images.back()->bytes, &append->changes.back());
  const Writer::Appended appended = writer_->AppendPart(
      absl::MakeConstSpan(append->changes).subspan(begin, end - begin), /*is_last=*/end == size);
  for (size_t i = begin; i < end; ++i) {
    const Lsn lsn = appended.first_lsn + (i - begin);
    append->images[i]->lsn = lsn;
    written_[append->pages[i]] = lsn;
    cache_.Publish(append->pages[i], std::move(append->images[i]));
  }
  if (begin == 0) append->first_lsn = appended.first_lsn;
  is_appending_ = end < size;
  if (is_appending_) return;
  append->commit_lsn = appended.commit_lsn;
  Appended({prev_lsn, append->first_lsn, append->commit_lsn, std::move(append->changes)},
           {append->commit_lsn, time_us});
}

void WriterVolume::Appended(AppendedMtr mtr, const protocol::DurableStep& time) {
  head_.store(mtr.commit_lsn.value(), std::memory_order_release);
  undurable_.push_back(time);
  ring_.Push(std::move(mtr), writer_->vdl());
}

// A segment's answer to a read tells as much as a refused batch: another writer has the volume.
void WriterVolume::Fenced() {
  Effects effects(this);
  {
    std::lock_guard lock(mutex_);
    if (is_shut_down_) return;
    writer_->ReadFenced();
    Settle(&effects);
  }
  effects.Run();
}

void WriterVolume::WhenDurable(Lsn lsn, absl::Duration timeout, DurableCallback done) {
  if (lsn <= vdl()) return done(absl::OkStatus());
  Wait(std::move(done), /*is_commit=*/true,
       [&](WaitToken token, Instant now) { writer_->WaitDurable(lsn, token, now + timeout); });
}

bool WriterVolume::HoldsLease() {
  Effects effects(this);
  {
    std::lock_guard lock(mutex_);
    if (is_shut_down_ || !writer_ || !writer_->HoldsLease(rpc::SteadyNow())) return false;
    if (!writer_->has_probes()) return true;
    Settle(&effects);
  }
  effects.Run();
  return true;
}

void WriterVolume::WhenCurrent(absl::Duration timeout, DurableCallback done) {
  if (HoldsLease()) return done(absl::OkStatus());
  Wait(std::move(done), /*is_commit=*/false,
       [&](WaitToken token, Instant now) { writer_->WhenCurrent(token, now + timeout); });
}

void WriterVolume::Wait(DurableCallback done, bool is_commit,
                        const std::function<void(WaitToken, Instant now)>& ask) {
  Effects effects(this);
  absl::Status refusal;
  {
    std::lock_guard lock(mutex_);
    if (is_shut_down_ || !writer_) {
      refusal = absl::UnavailableError(WhyNotOpen());
    } else {
      const Instant now = rpc::SteadyNow();
      ask(waits_.Park({std::move(done), now, is_commit}), now);
      Settle(&effects);
    }
  }
  if (!refusal.ok()) return done(std::move(refusal));
  effects.Run();
}

bool WriterVolume::HasHeads(const std::vector<PageNo>& pages) const {
  return std::all_of(pages.begin(), pages.end(),
                     [this](PageNo page) { return cache_.Head(page) != nullptr; });
}

bool WriterVolume::RecentRedo(Lsn after, uint64_t max_bytes,
                              std::vector<std::shared_ptr<const AppendedMtr>>* out) const {
  std::lock_guard lock(mutex_);
  return ring_.Read(after, vdl(), max_bytes, out);
}

absl::StatusOr<protocol::ReadLogReply> WriterVolume::ReadLog(PgId pg, Lsn after, Lsn through,
                                                             uint64_t max_bytes) {
  RETURN_IF_ERROR(CheckOpen());
  ASSIGN_OR_RETURN(const ReadGrant grant, BeginRead(pg, vdl()));
  const std::vector<NodeIndex> nodes = CompleteNodes(grant);
  EndRead(grant);  // log, not pages: PGMRPL does not matter
  absl::Status last =
      absl::UnavailableError(Text("no complete segment of pg ", pg, " is connected"));
  for (const NodeIndex node : nodes) {
    const run::Outcome<absl::StatusOr<protocol::ReadLogReply>> answer;
    nodes_[node.value()]->peer->ReadLog(
        {.segment = grant.segment,
         .epoch = grant.epoch,
         .after = after,
         .through = through,
         .max_bytes = max_bytes},
        kReadLogTimeout,
        [answer](absl::StatusOr<protocol::ReadLogReply> reply) { answer.Set(std::move(reply)); });
    absl::StatusOr<protocol::ReadLogReply> reply = answer.Take();
    if (absl::IsFailedPrecondition(reply.status())) Fenced();
    if (reply.ok() || absl::IsFailedPrecondition(reply.status())) return reply;
    last = reply.status();
  }
  return last;
}

}  // namespace sextant::compute

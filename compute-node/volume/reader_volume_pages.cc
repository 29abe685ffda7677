// ReaderVolume as an engine uses it: views, page reads, waits; appends are refused.
#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/clock.h"
#include "compute-node/volume/reader_volume.h"
#include "compute-node/volume/written_reads.h"

namespace sextant::compute {
namespace {

absl::Status NewWriterNotFound() {
  return absl::UnavailableError(
      "the volume has a new writer, which this reader has not found yet: retry");
}

}  // namespace

volume::Geometry ReaderVolume::geometry() const {
  std::lock_guard lock(mutex_);
  if (!is_open_) return volume::Geometry{.pg_count = 0};
  return shape_.descriptor.geometry;
}

absl::StatusOr<std::unique_ptr<ReadView>> ReaderVolume::OpenView(Lsn read_point) {
  RETURN_IF_ERROR(CheckOpen());
  std::lock_guard lock(mutex_);
  if (is_shut_down_) return absl::UnavailableError("this node is shutting down");
  if (read_point > vdl()) {
    return absl::OutOfRangeError(Text("read point ", read_point,
                                      " is above the newest commit visible on this reader, lsn ",
                                      vdl()));
  }
  return points_.OpenView(read_point);
}

absl::StatusOr<WrittenPages> ReaderVolume::ReadWritten(const ReadView& view, PageNo from) {
  RETURN_IF_ERROR(CheckView(view));
  const auto peer_of = [this](NodeIndex node) -> StoragePeer& { return fetcher_.peer(node); };
  return FetchWrittenPages(this, &reads_, peer_of, geometry(), view.read_point(), from);
}

HeldLog::Held ReaderVolume::HeldAbove(Lsn read_point) const {
  std::lock_guard lock(mutex_);
  return held_log_.Above(read_point);
}

Renewals ReaderVolume::OpenRenewals() const {
  std::lock_guard lock(mutex_);
  return points_.OpenRenewals();
}

absl::Duration ReaderVolume::WriterSilence() const {
  std::lock_guard lock(mutex_);
  return run::Now() - news_at_;
}

absl::StatusOr<Lsn> ReaderVolume::AsOfLsn(Lsn lsn) const {
  std::lock_guard lock(stream_mutex_);
  return machine_.times().AtLsn(lsn);
}

absl::StatusOr<Lsn> ReaderVolume::AsOfTime(absl::Time time) const {
  std::lock_guard lock(stream_mutex_);
  return machine_.AtTime(absl::ToUnixMicros(time), absl::ToUnixMicros(run::WallTime()));
}

absl::StatusOr<ReaderVolume::ReadPlan> ReaderVolume::PlanRead(Lsn at, PageNo page) const {
  std::lock_guard lock(mutex_);
  RETURN_IF_ERROR(points_.CheckKept(at));
  ASSIGN_OR_RETURN(const PgId pg, GroupOfPage(shape_.descriptor.geometry, page));
  return ReadPlan{pg, epoch_};
}

absl::Status ReaderVolume::CheckView(const ReadView& view) const {
  return points_.CheckKept(view.read_point());
}

absl::StatusOr<PageRef> ReaderVolume::ReadPage(const ReadView& view, PageNo page) {
  RETURN_IF_ERROR(CheckView(view));
  const Lsn at = view.read_point();
  if (PageRef hit = cache_->Get(page, at)) return hit;
  const Instant deadline = rpc::SteadyNow() + view.patience();
  while (true) {
    ASSIGN_OR_RETURN(const ReadPlan plan, PlanRead(at, page));
    absl::StatusOr<PageRef> read =
        reads_.ReadBlocking(plan.pg, page, at, deadline, view.fetch_counter());
    if (!absl::IsFailedPrecondition(read.status())) return read;
    // Another writer has fenced the epoch that this reader follows. What it reads is durable, so it
    // reads the same under the new one, once it knows that.
    if (!AwaitEpochAfter(plan.epoch, deadline)) return NewWriterNotFound();
  }
}

void ReaderVolume::ReadPageAsync(const ReadView& view, PageNo page, VolumeReads::Done done) {
  const Lsn at = view.read_point();
  if (PageRef hit = cache_->Get(page, at)) return done(std::move(hit));
  const absl::StatusOr<ReadPlan> plan = PlanRead(at, page);
  if (!plan.ok()) return done(plan.status());
  reads_.Read(
      plan->pg, page, at, rpc::SteadyNow() + view.patience(),
      [done = std::move(done)](absl::StatusOr<PageRef> read) {
        if (absl::IsFailedPrecondition(read.status())) return done(NewWriterNotFound());
        done(std::move(read));
      },
      view.fetch_counter());
}

bool ReaderVolume::AwaitEpochAfter(VolumeEpoch epoch, Instant deadline) {
  std::unique_lock lock(mutex_);
  return changed_.wait_until(lock, deadline, [&] { return epoch_ > epoch || is_shut_down_; });
}

void ReaderVolume::Prefetch(const ReadView& view, const std::vector<PageNo>& pages) {
  reads_.Prefetch(geometry(), view, pages);
}

absl::StatusOr<ReadGrant> ReaderVolume::BeginRead(PgId pg, Lsn at) {
  std::lock_guard lock(mutex_);
  if (is_shut_down_) return absl::UnavailableError("this node is shutting down");
  ReadGrant grant;
  grant.segment = {shape_.descriptor.volume, pg};
  grant.epoch = epoch_;
  grant.read_point = at;
  // As much as the group needs at the read point, or more, but never more than that asks for.
  grant.pg_lsn = std::min(tails_[pg.value()], at);
  grant.page_bytes = shape_.descriptor.geometry.page_bytes;
  grant.geometry = shape_.descriptor.geometry;
  points_.Open(at);
  return grant;
}

void ReaderVolume::EndRead(const ReadGrant& grant) {
  std::lock_guard lock(mutex_);
  points_.Close(grant.read_point);
}

// How far segments are is not known here: one that is behind says so, and another is asked
// (pages/segment_choice.h puts it last for a while).
std::vector<NodeIndex> ReaderVolume::CompleteNodes(const ReadGrant& grant) {
  std::vector<NodeIndex> nodes;
  std::lock_guard lock(mutex_);
  const volume::Membership& membership = shape_.memberships[grant.segment.pg.value()];
  for (const quorum::Slot slot : membership.ActiveSlots()) {
    const auto known = indexes_.find(membership.members[slot].node);
    if (known != indexes_.end()) nodes.push_back(known->second);
  }
  return nodes;
}

void ReaderVolume::Fetched(absl::Duration latency) {
  if (options_.on_fetched) options_.on_fetched(latency);
}

absl::Status ReaderVolume::CheckAppend(uint64_t, const std::vector<PageNo>&) const {
  const std::optional<ComputeNodeName> writer = this->writer();
  return absl::FailedPreconditionError(Text(
      "this node only reads: ", writer ? Text("the writer is ", writer->node) : "ask the writer"));
}

absl::StatusOr<Lsn> ReaderVolume::Append(std::vector<PageWrite>) { return CheckAppend(0, {}); }

void ReaderVolume::WhenDurable(Lsn lsn, absl::Duration timeout, DurableCallback done) {
  if (lsn <= vdl()) return done(absl::OkStatus());
  absl::Status refusal;
  {
    std::lock_guard lock(mutex_);
    if (is_shut_down_) {
      refusal = absl::UnavailableError("this node is shutting down");
    } else if (lsn > vdl()) {
      const Instant now = rpc::SteadyNow();
      const WaitToken token = waits_.Park({done, now});
      refusal = commits_.Park(lsn, token, now + timeout);
      if (refusal.ok()) return;
      waits_.Take(token);
    }
  }
  done(std::move(refusal));
}

void ReaderVolume::WhenCurrent(absl::Duration, DurableCallback done) { done(absl::OkStatus()); }

}  // namespace sextant::compute

// See region_mirror.h.
#include "compute-node/region/region_mirror.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/run/clock.h"
#include "common/volume/mirror_claim.h"

namespace sextant::server {
namespace {

constexpr absl::Duration kStep = absl::Milliseconds(50);  // of waits that may be ended

absl::Status StoppingError() { return absl::CancelledError("this node is shutting down"); }

// A release without blocks of epochs could promote two regions to the same one.
absl::Status CheckSameWriter(RegionCopy* copy, const protocol::VolumeClaim& claim,
                             const std::string& region) {
  const absl::StatusOr<protocol::VolumeClaim> own = copy->volume().Claim();
  if (!own.ok() || own->writer == volume::MirrorOf(claim.writer)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Text("this region and region ", region, " have the logs of two writers with epoch ",
           claim.epoch, ": restart the writer of the primary region, so that its epoch is higher"));
}

}  // namespace

void RegionMirror::Start(std::optional<protocol::VolumeClaim> left, volume::NewestClaims heard) {
  heard_ = std::move(heard);
  thread_ = run::Thread("mirror", [this, left = std::move(left)] { Run(left); });
  if (options_.watch_interval == absl::ZeroDuration()) return;
  const auto watch = [this] {
    StepHold();
    WatchForPromotion();
    return options_.watch_interval;
  };
  watch_.Start("mirror-watch", watch, options_.watch_interval);
}

void RegionMirror::Run(std::optional<protocol::VolumeClaim> left) {
  const bool was_writer = !heard_.all().empty();
  if (const absl::Status opened = OpenOwn(std::move(left)); !opened.ok()) {
    Close(opened);
    // There is no volume yet, which another region's claim makes; or this region wrote, and does so
    // again unless another one has begun to.
    wrote_itself_ = compute::DutyOf(opened) == compute::RegionDuty::kWrites ||
                    (was_writer && absl::IsUnavailable(opened));
  }
  // A failover in the primary region passes through this role, and must fence the old writer.
  const bool began_as_primary = wrote_itself_;
  while (!IsStopping()) {
    if (MustReopen() && !ReopenWithTerm()) return;
    const absl::Status why = Follow();
    if (IsStopping()) return;
    if (MustReopen()) continue;
    if (compute::DutyOf(why) == compute::RegionDuty::kWrites) {
      // A region can have two mirrors. If the other one was promoted, this one must not fence it.
      const absl::Status succeeded =
          absl::UnavailableError("another node of this region was promoted: connect again");
      if (!began_as_primary && ways_.step_down && ways_.step_down(succeeded)) return;
      return ways_.write();
    }
    SetTrouble(std::string(why.message()));
    if (absl::IsOutOfRange(why)) CloseToGrow();
    std::unique_lock lock(mutex_);
    stopped_.wait_for(lock, absl::IsFailedPrecondition(why) ? options_.long_pause : options_.pause,
                      [this] { return is_stopping_ || must_reopen_; });
  }
}

absl::Status RegionMirror::OpenOwn(std::optional<protocol::VolumeClaim> left) {
  const bool is_handover = left.has_value();
  return Open({.claim = std::move(left), .is_handover = is_handover});
}

absl::Status RegionMirror::CheckOwnClaim() {
  if (!wrote_itself_ || heard_.all().empty()) return absl::OkStatus();
  Close(absl::UnavailableError(
      "this region is checking whether it is still the primary: retry in a moment"));
  absl::Status opened = OpenOwn(std::nullopt);
  if (!opened.ok()) Close(opened);
  if (compute::DutyOf(opened) == compute::RegionDuty::kWrites) return absl::OkStatus();
  wrote_itself_ = absl::IsUnavailable(opened);
  return opened;
}

void RegionMirror::WatchForPromotion() {
  std::shared_ptr<OriginLog> log;
  std::optional<Origin> followed;
  {
    std::lock_guard lock(mutex_);
    log = log_;
    if (view_.trouble.empty()) followed = view_.origin;
  }
  if (followed) {
    const std::vector<ComputeNodeAddress> others = options_.others();
    const auto newest = NewestOf(others, ways_.ask(others), followed->epoch, followed->vdl);
    if (newest && !volume::IsSameBlock(newest->epoch, followed->epoch)) log->Cancel();
  }
}

void RegionMirror::StepHold() {
  std::unique_lock lock(mutex_);
  const std::shared_ptr<OriginLog> log = log_;
  const View now = view_;
  lock.unlock();
  if (log == nullptr || now.copy == nullptr || !now.copy->volume().CheckOpen().ok()) return;
  const bool is_serving = now.copy->is_serving();
  hold_.Step(log.get(), {.vdl = now.copy->volume().vdl(),
                         .work = is_serving ? 0 : now.copy->WorkOfMembers(),
                         .is_serving = is_serving,
                         .origin_vdl = now.origin_vdl});
}

absl::StatusOr<Origin> RegionMirror::FindOrigin() {
  const std::shared_ptr<RegionCopy> copy = Copy();
  const VolumeEpoch epoch = copy != nullptr ? copy->volume().epoch() : VolumeEpoch();
  const Lsn vdl = copy != nullptr ? copy->volume().vdl() : Lsn();
  const std::vector<ComputeNodeAddress> others = options_.others();
  const std::vector<absl::StatusOr<v1::ComputeStatus>> answers = ways_.ask(others);
  LearnClaims(answers, &heard_);
  std::optional<Origin> origin = NewestOf(others, answers, epoch, vdl);
  if (origin) return *std::move(origin);
  const absl::Status none = absl::UnavailableError(
      "no reachable region is ahead of this one: reads continue on the local data");
  return wrote_itself_ ? compute::WithDuty(none, compute::RegionDuty::kWrites) : none;
}

absl::Status RegionMirror::Follow() {
  const absl::StatusOr<Origin> origin = FindOrigin();
  RETURN_IF_ERROR(CheckOwnClaim());
  if (!origin.ok()) {
    return wrote_itself_ ? origin.status() : absl::UnavailableError(origin.status().message());
  }
  const std::shared_ptr<OriginLog> log = ways_.connect(origin->address);
  {
    std::lock_guard lock(mutex_);
    if (is_stopping_) return StoppingError();
    log_ = log;
    view_.origin = *origin;
  }
  ASSIGN_OR_RETURN(protocol::VolumeClaim claim, log->Claim());
  Lsn shown;
  if (Copy() != nullptr && Copy()->volume().epoch() != claim.epoch) {
    shown = Copy()->volume().vdl();
    Close(
        absl::UnavailableError("the other region has a new writer, and this one is reopening its "
                               "copy: retry in a moment"));
  }
  if (Copy() == nullptr) {
    const absl::Status opened = Open({.claim = std::move(claim), .shown = shown});
    // Another region has written since this one did: it stays so when that one is out of reach.
    wrote_itself_ &= !absl::IsFailedPrecondition(opened);
    RETURN_IF_ERROR(opened);
  } else {
    RETURN_IF_ERROR(CheckSameWriter(Copy().get(), claim, origin->region));
  }
  if (Copy()->volume().IsCopyDoubtful()) RETURN_IF_ERROR(CopyPages(log.get()));
  return FollowLog(log.get());
}

absl::Status RegionMirror::FollowLog(OriginLog* log) {
  SetTrouble("");
  const Lsn vdl = Copy()->volume().vdl();
  spdlog::info("following the log of another region{}",
               rpc::Fields("region", view().origin->region, "address", view().origin->address,
                           "epoch", Copy()->volume().epoch(), "vdl", vdl));
  log->Begin(Copy()->volume().head());
  while (true) {
    absl::StatusOr<v1::TailResponse> next = log->Next();
    if (absl::IsOutOfRange(next.status())) {
      RETURN_IF_ERROR(CopyPages(log));
      continue;
    }
    RETURN_IF_ERROR(next.status());
    if (next->records().empty()) {
      Copy()->volume().history().NoteOriginComplete(next->complete_us());
      continue;
    }
    if (VolumeEpoch(next->records().rbegin()->epoch()) > Copy()->volume().epoch()) {
      return absl::UnavailableError("another writer has taken over in the other region");
    }
    {
      std::lock_guard lock(mutex_);
      view_.origin_vdl = Lsn(next->vdl());
    }
    // Its storage nodes may wait for those over there, which answer a new writer alone by now.
    const Instant limit = run::Now() + options_.append_timeout;
    RETURN_IF_ERROR(Copy()->Append(
        &*next, [&] { return !IsStopping() && !MustReopen() && run::Now() < limit; }));
  }
}

absl::Status RegionMirror::CopyPages(OriginLog* log) {
  hold_.HoldNewest(log);
  ASSIGN_OR_RETURN(protocol::VolumeClaim claim, log->Claim());
  {
    std::lock_guard lock(mutex_);
    view_.origin_vdl = claim.vdl;
  }
  RETURN_IF_ERROR(Copy()->GrowTo(claim.descriptor.geometry, options_.growth_timeout));
  spdlog::info("the other region no longer has the required log; copying its pages{}",
               rpc::Fields("from", Copy()->volume().vdl(), "to", claim.vdl));
  Close(absl::UnavailableError("pages are being copied from the other region: retry later"));
  const Lsn vdl = claim.vdl;
  RETURN_IF_ERROR(Open({.claim = std::move(claim), .begins_there = true}));
  log->Begin(vdl);
  return absl::OkStatus();
}

absl::Status RegionMirror::Open(compute::Adoption adoption) {
  const VolumeEpoch epoch = adoption.claim ? adoption.claim->epoch : VolumeEpoch();
  adoption.wants_term = wants_term_;
  adoption.heard = heard_;
  adoption.region = options_.region;
  ASSIGN_OR_RETURN(const std::shared_ptr<RegionCopy> copy, ways_.open(std::move(adoption)));
  hold_.NoteReopened();
  copy->volume().WhenMustReopen([this] { InterruptToReopen(); });
  copy->volume().members().ResumeAbsences(absences_);
  {
    std::lock_guard lock(mutex_);
    view_.copy = copy;
  }
  absl::Status opened = AwaitOpen(copy.get(), epoch);
  if (!opened.ok() && compute::DutyOf(opened) == compute::RegionDuty::kNone) return opened;
  const VolumeEpoch replaced_by = compute::ReplacedBy(opened);
  const bool is_replaced = replaced_by != VolumeEpoch();
  const VolumeId volume = copy->volume().volume();
  if (is_replaced) Close(opened);
  std::lock_guard lock(mutex_);
  if (is_replaced && view_.replaced_by == VolumeEpoch()) {
    spdlog::error("this region has been replaced{}", rpc::Fields("error", opened));
  }
  if (is_replaced) view_.trouble = std::string(opened.message());
  view_.replaced_by = replaced_by;
  view_.volume = volume;
  return opened;
}

absl::Status RegionMirror::AwaitOpen(RegionCopy* copy, VolumeEpoch epoch) {
  Instant look_at = run::Now() + options_.opening_timeout;
  while (true) {
    const absl::Status open = copy->volume().WaitUntilOpen(kStep);
    if (open.ok() && !copy->volume().IsCopyDoubtful()) copy->Serve();
    if (!absl::IsDeadlineExceeded(open)) return open;
    if (IsStopping()) return StoppingError();
    if (run::Now() < look_at) continue;
    look_at = run::Now() + options_.opening_timeout;
    // Its storage nodes may lack what those over there give to the newest writer's claim alone.
    if (const auto origin = FindOrigin(); origin.ok() && origin->epoch > epoch) {
      return absl::UnavailableError(
          "the other region has a new writer, and this region is adopting its claim");
    }
  }
}

void RegionMirror::Close(const absl::Status& why) {
  std::shared_ptr<RegionCopy> copy;
  {
    std::lock_guard lock(mutex_);
    copy = std::exchange(view_.copy, nullptr);
  }
  if (copy == nullptr) return;
  absences_ = copy->volume().members().absences();
  copy->End(why);
}

// Another node that keeps the log may have added the groups that this one was refused: it finds
// them when it opens the volume. Where it did not get any further by that, it stays open for reads.
void RegionMirror::CloseToGrow() {
  const std::shared_ptr<RegionCopy> copy = Copy();
  if (copy == nullptr) return;
  const Lsn vdl = copy->volume().vdl();
  if (std::exchange(closed_to_grow_at_, vdl) == vdl) return;
  Close(absl::UnavailableError("this region's volume has grown, and is being reopened: retry"));
}

void RegionMirror::Stop(const absl::Status& why) {
  {
    std::lock_guard lock(mutex_);
    is_stopping_ = true;
    stopped_.notify_all();
    if (log_ != nullptr) log_->Cancel();
  }
  watch_.Stop();
  thread_.join();
  Close(why);
}

void RegionMirror::SetTrouble(const std::string& trouble) {
  std::lock_guard lock(mutex_);
  if (view_.replaced_by != VolumeEpoch()) return;  // that stays the cause
  if (!trouble.empty() && trouble != view_.trouble) {
    spdlog::warn("not following the other region's log at present{}",
                 rpc::Fields("error", trouble));
  }
  view_.trouble = trouble;
}

bool RegionMirror::IsStopping() const {
  std::lock_guard lock(mutex_);
  return is_stopping_;
}

std::shared_ptr<RegionCopy> RegionMirror::Copy() const {
  std::lock_guard lock(mutex_);
  return view_.copy;
}

RegionMirror::View RegionMirror::view() const {
  std::lock_guard lock(mutex_);
  return view_;
}

VolumeEpoch RegionMirror::EpochToOverrule() const {
  const View now = view();
  const VolumeEpoch own = now.copy != nullptr ? now.copy->volume().epoch() : VolumeEpoch();
  return volume::AboveUnheardPromotion(std::max(own, now.replaced_by));
}

absl::Status RegionMirror::CheckPromotion(bool is_forced) const {
  const View now = view();
  if (now.replaced_by != VolumeEpoch()) {
    return is_forced ? absl::OkStatus() : absl::FailedPreconditionError(now.trouble);
  }
  const std::shared_ptr<RegionCopy>& copy = now.copy;
  if (copy == nullptr || !copy->is_serving()) {
    return absl::UnavailableError(
        "this region does not have the whole volume yet, or is reopening it: retry later");
  }
  if (is_forced) return absl::OkStatus();
  const VolumeEpoch epoch = copy->volume().epoch();
  const std::vector<ComputeNodeAddress> others = options_.others();
  return CheckHandedOver(others, ways_.ask(others), copy->volume().vdl(), epoch);
}

}  // namespace sextant::server

// See region_copy.h.
#include "compute-node/region/region_copy.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/quorum/quorum.h"
#include "common/run/await.h"
#include "common/run/clock.h"
#include "common/run/thread.h"
#include "common/run/watchdog.h"

namespace sextant::server {
namespace {

constexpr absl::Duration kLook = absl::Milliseconds(50);    // whether it is whole
constexpr absl::Duration kLongestRead = absl::Seconds(10);  // of a page, to see whether it can be
constexpr absl::Duration kBackOff = absl::Milliseconds(2);  // while the volume takes no more
constexpr absl::Duration kLagTimeout = absl::Minutes(1);

}  // namespace

absl::Status RegionCopy::Open(compute::WriterVolumeOptions options,
                              std::vector<std::unique_ptr<compute::StoragePeer>> peers) {
  options.recovery.adoption = adoption_;
  ASSIGN_OR_RETURN(volume_, compute::WriterVolume::Make(std::move(options), std::move(peers)));
  volume_->Start();
  return absl::OkStatus();
}

// Whether there is a database to read. One that is new here begins with an empty log, or with pages
// to come: a write quorum of every group must hold what the volume began with.
bool RegionCopy::IsWhole() const {
  if (is_new_ && volume_->vdl() < adoption_.claim->vdl) return false;
  const compute::WriterProgress progress = volume_->status().progress;
  for (size_t pg = 0; pg < began_with_.size(); ++pg) {
    const auto has_all = [&](const compute::MemberProgress& member) {
      return member.state != compute::MemberState::kDown &&
             member.state != compute::MemberState::kLost && member.scl >= began_with_[pg];
    };
    if (std::ranges::count_if(progress.pgs[pg].members, has_all) < quorum::kWriteQuorum) {
      return false;
    }
  }
  return true;
}

uint64_t RegionCopy::WorkOfMembers() const {
  uint64_t work = 0;
  const compute::WriterProgress progress = volume_->status().progress;
  for (const auto& group : progress.pgs) {
    for (const compute::MemberProgress& member : group.members) {
      work += member.scl.value() + member.repair_steps;
    }
  }
  return work;
}

void RegionCopy::Serve() {
  const absl::StatusOr<protocol::VolumeClaim> opened = volume_->Claim();
  if (!opened.ok() || std::exchange(is_told_to_serve_, true)) return;
  began_with_ = opened->tails;
  is_new_ = adoption_.claim && opened->vdl == Lsn();
  ServeOnceWhole();
}

// Pages that are copied may be newer than what the log has reached by now: a read as of now would
// wait for its whole patience, and fail.
bool RegionCopy::CanBeRead() {
  const absl::StatusOr<std::unique_ptr<compute::ReadView>> view = volume_->OpenView(volume_->vdl());
  if (!view.ok()) return false;
  read_timeout_ = std::clamp(read_timeout_ * 2, kLook, kLongestRead);
  (*view)->SetPatience(read_timeout_);
  const volume::Geometry geometry = volume_->geometry();
  for (uint64_t pg = 0; pg < began_with_.size(); ++pg) {
    if (!volume_->ReadPage(**view, PageNo(pg * geometry.pages_per_pg)).ok()) return false;
  }
  return true;
}

void RegionCopy::ServeOnceWhole() {
  const run::Watched watched(run::Task::kLongWork);  // it reads pages, on a timer queue of its own
  if (IsWhole() && CanBeRead()) {
    ServeNow();
    is_serving_ = true;
  } else {
    looks_.After(kLook, [this] { ServeOnceWhole(); });
  }
}

absl::Status RegionCopy::Append(v1::TailResponse* log, const std::function<bool()>& goes_on) {
  NoteArrival(Lsn(log->records().rbegin()->lsn()));
  std::vector<page::PageChange> changes;
  for (v1::TailRecord& record : *log->mutable_records()) {
    changes.push_back({PageNo(record.page()), Lsn(record.prev_page_lsn()), record.is_full_image(),
                       std::move(*record.mutable_payload())});
    if (!record.is_cpl()) continue;
    const Lsn first(record.lsn() - changes.size() + 1);
    absl::Status appended = volume_->AppendCopy(first, &changes);
    while (absl::IsResourceExhausted(appended) && goes_on()) {
      run::Pause(kBackOff);
      appended = volume_->AppendCopy(first, &changes);
    }
    RETURN_IF_ERROR(appended);
    changes.clear();
  }
  volume_->history().NoteOriginComplete(log->complete_us());
  MeasureLag(Lsn(log->records().rbegin()->lsn()), log->sent_us());
  return absl::OkStatus();
}

void RegionCopy::MeasureLag(Lsn commit, int64_t sent_us) {
  if (sent_us == 0 || is_measuring_.exchange(true)) return;
  volume_->WhenDurable(commit, kLagTimeout, [this, sent_us](const absl::Status& durable) {
    if (durable.ok()) lag_us_ = std::max<int64_t>(absl::ToUnixMicros(run::WallTime()) - sent_us, 0);
    is_measuring_ = false;
  });
}

void RegionCopy::NoteArrival(Lsn last) {
  std::lock_guard lock(arrivals_mutex_);
  const Lsn vdl = volume_->vdl();
  while (!arrivals_.empty() && arrivals_.front().first <= vdl) arrivals_.pop_front();
  if (arrivals_.empty() || arrivals_.back().first < last) arrivals_.emplace_back(last, run::Now());
}

absl::Duration RegionCopy::waited() const {
  std::lock_guard lock(arrivals_mutex_);
  const Lsn vdl = volume_->vdl();
  for (const auto& [lsn, at] : arrivals_) {
    if (lsn > vdl) return run::Now() - at;
  }
  return absl::ZeroDuration();
}

std::optional<absl::Duration> RegionCopy::lag() const {
  const int64_t us = lag_us_;
  return us < 0 ? std::nullopt : std::optional(absl::Microseconds(us));
}

absl::Status RegionCopy::GrowTo(const volume::Geometry& geometry, absl::Duration timeout) {
  return run::Await([&](const auto& done) {
    volume_->growth().WhenGrown(PageNo(geometry.PageCount() - 1), timeout, done);
  });
}

}  // namespace sextant::server

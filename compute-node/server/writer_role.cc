// See writer_role.h.
#include "compute-node/server/writer_role.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

#include "client/admin/discovery.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/rpc/status_wire.h"
#include "common/run/clock.h"
#include "compute-node/server/role_parts.h"
#include "compute-node/server/writer_report.h"
#include "compute-node/sql/volume_file.h"

namespace sextant::server {

using compute::VolumePhase;

namespace {

// For the last commits to be archived when the role ends in order.
constexpr absl::Duration kArchivePatience = absl::Seconds(2);
// The first claim may meet that of a node that has died. If the second is superseded too, a rival
// is at work. This node then becomes a reader, and takes over only if the rival falls silent.
constexpr int kClaimsOfLargeVolume = 2;
// The archiver notices within this time that it must stop, unless its folder hangs.
constexpr absl::Duration kArchiveStopTime = absl::Milliseconds(500);
constexpr absl::Duration kVerdictInterval = absl::Milliseconds(500);

void FillArchiveProgress(const backup::ArchiverStatus& status, v1::ArchiveProgress* out) {
  out->set_trouble(status.trouble);
  if (!status.setting) return;
  out->set_to(status.setting->to);
  out->set_keep_seconds(static_cast<uint64_t>(absl::ToInt64Seconds(status.setting->keep)));
  out->set_lsn(status.progress.lsn.value());
  out->set_behind_seconds(absl::ToDoubleSeconds(status.behind));
  out->set_doing(status.progress.doing);
  out->set_snapshot_trouble(status.progress.trouble);
  // 0 would mean that it is not known.
  out->set_request(std::max<uint64_t>(status.setting->request, 1));
  if (status.progress.listed_at) {
    out->set_checked_seconds(absl::ToDoubleSeconds(run::Now() - *status.progress.listed_at));
  }
  out->set_timeline(status.progress.timeline);
  out->set_loss(status.progress.loss);
  out->set_is_refused(status.progress.is_refused);
}

void FillBranchProgress(const compute::BranchCopier::Progress& progress, v1::BranchProgress* out) {
  out->set_state(progress.copied_lsn.has_value()      ? v1::BranchProgress::COPIED
                 : absl::IsDataLoss(progress.trouble) ? v1::BranchProgress::LOST
                 : progress.is_known                  ? v1::BranchProgress::COPYING
                                                      : v1::BranchProgress::UNKNOWN);
  out->set_copied_bytes(progress.copied_bytes);
  out->set_total_bytes(progress.total_bytes);
  out->set_copied_lsn(progress.copied_lsn.value_or(Lsn()).value());
  out->set_trouble(std::string(progress.trouble.message()));
}

void AddShardMetrics(const sql::ShardEngine& shard, std::vector<prometheus::MetricFamily>* out) {
  if (!shard.has_prepared()) return;
  const sql::ShardEngine::Stats stats = shard.stats();
  out->push_back(rpc::Total("sextant_shard_prepares_total",
                            "Commits across shards that this writer has prepared", stats.prepared));
  out->push_back(rpc::Total(
      "sextant_shard_resolutions_total",
      "Prepared commits whose outcome this writer learned by asking their home", stats.resolved));
  out->push_back(Gauge("sextant_shard_prepared_seconds",
                       "How long the prepared commit has waited for its outcome; 0: there is none",
                       static_cast<uint64_t>(absl::ToInt64Seconds(stats.prepared_for))));
}

}  // namespace

absl::Status WriterRole::Start() {
  compute::WriterVolumeOptions options = context_.flags.volume;
  ComputeLatencies& latencies = context_.latencies;
  options.on_durable = [&latencies, this](absl::Duration took) {
    latencies.ObserveCommit(took);
    context_.activity.NoteCommit(took);
  };
  options.on_grown = [&latencies](absl::Duration took) { latencies.ObserveGrowth(took); };
  options.on_fetched = [&latencies](absl::Duration took) { latencies.ObservePageRead(took); };
  options.name_sessions = [this] { return attached_.NameReadHolds(); };
  options.on_hold_ended = [this](const std::string& text) {
    context_.activity.NoteEndedHold(text);
  };
  options.history = std::exchange(context_.handover.history, {});
  const bool takes_region = std::exchange(context_.handover.takes_region, false);
  options.recovery.takes_region = takes_region;
  RepairOrder repair = std::exchange(context_.handover.repair, {});
  const auto candidacy = std::exchange(context_.handover.candidacy, std::nullopt);
  if (!takes_region && repair == RepairOrder() && CanFindSuccessor())
    options.recovery.candidacy = candidacy;
  options.recovery.lost = std::move(repair.lost);
  options.recovery.accepts_loss_after = repair.accepts_loss_after;
  if (!context_.nodes.OtherComputeNodes().empty() && !context_.flags.failover.is_off) {
    options.recovery.max_attempts_if_large = kClaimsOfLargeVolume;
  }
  options.waiting_writers = [this] { return attached_.write_lock().waiting_or_expected(); };
  if (takes_region) options.recovery.above = context_.handover.above_epoch;
  auto peers = MakePeers(context_, &timers_, &options);
  has_other_regions_ = options.recovery.region.has_value();
  compute::ParentVolume* const parent = options.parent.get();
  ASSIGN_OR_RETURN(volume_, compute::WriterVolume::Make(std::move(options), std::move(peers)));
  shard_ = std::make_unique<sql::ShardEngine>(volume_.get(), &attached_.write_lock(),
                                              context_.shards.EngineOptions());
  attached_.AttachLog(volume_.get(),
                      {.commit_timeout = absl::Milliseconds(context_.flags.commit_timeout_ms)});
  volume_->Start([this](VolumePhase phase) { PhaseChanged(phase); });
  eraser_ = std::make_unique<sql::FreePageEraser>(
      volume_.get(), &attached_.write_lock(),
      [this](Lsn after) { return volume_->PagesChangedAfter(after); });
  archiver_ = std::make_unique<backup::Archiver>(
      volume_.get(), &attached_.write_lock(),
      backup::ArchiverOptions{.database = context_.flags.database});
  if (parent != nullptr) {
    copier_ = std::make_unique<compute::BranchCopier>(volume_.get(), volume_.get(),
                                                      &attached_.write_lock(), parent);
  }
  if (has_other_regions_) WatchOtherRegions(takes_region);
  step_down_.Start("step-down", [this] { return WatchForSuccessor(); });
  return absl::OkStatus();
}

// With any other verdict the writer gives life signs, and would hear of a fence.
bool WriterRole::MayBeReplaced() const {
  return volume_->phase() == VolumePhase::kOpen && compute::IsUnfit(volume_->CanCommit());
}

absl::Duration WriterRole::WatchForSuccessor() {
  if (!MayBeReplaced()) {
    successors_.reset();
    return kVerdictInterval;
  }
  using compute::StepDown;
  const Instant next_poll = run::Now() + StepDown::kPollInterval;
  if (!successors_) {
    successors_.emplace(volume_->volume(), volume_->epoch(), !context_.flags.failover.is_off);
  }
  volume_->WhenCurrent(StepDown::kSilentPolls * StepDown::kPollInterval,
                       successors_->OnConfirmation());
  // During the poll, the quorum may return or the role may end for another reason.
  if (successors_->Poll(AddressesOf(context_.nodes.OtherComputeNodes())) && MayBeReplaced() &&
      !step_down_.is_stopping()) {
    context_.host.ChangeRole(
        RoleKind::kReader,
        absl::UnavailableError(
            "this node cannot commit, and another may be the writer: connect again"));
  }
  return std::max(next_poll - run::Now(), absl::ZeroDuration());
}

// A fleet file may list other compute nodes later.
bool WriterRole::CanFindSuccessor() const {
  return context_.flags.has_fleet() || !context_.nodes.OtherComputeNodes().empty();
}

void WriterRole::AdviseToPinVolume() const {
  const bool has_created_it = volume_->epoch() == VolumeEpoch().Next();
  if (!context_.flags.create_volume || has_created_it) return;
  spdlog::warn(
      "the volume exists, so remove --create-volume and give --volume {}; otherwise this node "
      "creates an empty database if all storage nodes ever start with empty data directories",
      FormatVolumeId(volume_->volume()));
}

void WriterRole::WatchOtherRegions(bool takes_region) {
  RegionWatch::Options options{.region = context_.nodes.Get()->region,
                               .takes_region = takes_region};
  options.ask = [this] {
    return admin::AskLeaderRoles(AddressesOf(context_.nodes.Get()->other_regions), &region_poller_);
  };
  options.replaced = [this](const volume::RegionClaim& newer) {
    context_.host.ChangeRole(
        RoleKind::kMirror,
        absl::UnavailableError(Text("another region is now the primary, with epoch ", newer.epoch,
                                    ", and this one must not write: connect to that region")));
  };
  region_watch_ =
      std::make_unique<RegionWatch>(volume_.get(), &attached_.write_lock(), std::move(options));
}

void WriterRole::PhaseChanged(VolumePhase phase) {
  if (phase == VolumePhase::kOpen) {
    was_open_ = true;
    AdviseToPinVolume();
    shard_->Open(volume_->volume());
    attached_.AttachSql(shard_.get());
  }
  context_.host.SetReady(phase == VolumePhase::kOpen);
  if (phase == VolumePhase::kFenced) {
    spdlog::error("this node is no longer the writer{}",
                  rpc::Fields("error", volume_->CheckOpen()));
    // It may be of use all the same, if it is told where to look for its successor.
    if (CanFindSuccessor()) {
      context_.host.ChangeRole(
          RoleKind::kReader,
          absl::UnavailableError(
              "another node is the writer now, and this one has become a reader: connect again"));
    }
  }
  if (phase != VolumePhase::kFailed) return;
  const absl::Status error = volume_->CheckOpen();
  if (has_other_regions_ && compute::DutyOf(error) != compute::RegionDuty::kNone) {
    return context_.host.ChangeRole(
        RoleKind::kMirror,
        absl::UnavailableError(compute::DutyOf(error) == compute::RegionDuty::kReplaced
                                   ? error.message()
                                   : "this region follows another one"));
  }
  if (compute::LostToRival(error) && CanFindSuccessor()) {
    return context_.host.ChangeRole(
        RoleKind::kReader,
        absl::UnavailableError(
            "another node opens the volume, and this one has become a reader: connect again"));
  }
  // A volume that cannot be opened ends the process; a person must look at the storage nodes first.
  context_.host.Fail(error);
}

void WriterRole::Stop(const absl::Status& why) {
  step_down_.RequestStop();
  attached_.Detach(why, {.drain = [this] { Drain(); }, .stop = [this] { StopVolume(); }});
  step_down_.Stop();
  context_.handover.cache = volume_->HandOverCache();
  if (was_open_) context_.handover.was_promoted = false;
  context_.handover.has_opened |= was_open_;
}

void WriterRole::Drain() {
  if (region_watch_ != nullptr) context_.handover.heard = region_watch_->Stop();
  if (volume_->phase() != VolumePhase::kOpen) return;
  if (IsBlocked(volume_->status(/*max_pgs=*/0)) && !hands_over_) return;
  const Instant deadline = run::Now() + absl::Milliseconds(context_.flags.drain_timeout_ms);
  attached_.write_lock().AwaitFree(deadline - run::Now());  // the holder may finish
  const absl::Status drained = volume_->Drain(deadline - run::Now());
  if (!drained.ok()) spdlog::warn("commits were left waiting{}", rpc::Fields("error", drained));
  if (hands_over_) LeaveClaim();
}

void WriterRole::StopVolume() {
  archiver_->Finish(kArchivePatience);
  volume_->Shutdown();
  shard_->Stop();
  eraser_.reset();
  if (copier_ != nullptr) copier_->Stop();
  if (archiver_->AwaitEnd(kArchiveStopTime)) return;
  spdlog::warn(
      "the archive's work has not stopped, and is left behind: check whether its folder hangs");
}

void WriterRole::LeaveClaim() {
  absl::StatusOr<protocol::VolumeClaim> claim = volume_->Claim();
  if (!claim.ok()) return;  // fenced meanwhile: the next writer of this region is told by its fence
  claim->epoch = claim->epoch.Next();
  context_.handover.claim = *std::move(claim);
}

absl::Status WriterRole::HandOver() {
  if (!has_other_regions_) {
    return absl::FailedPreconditionError(
        "this node knows of no other region that could write: start it with --other-region");
  }
  if (volume_->phase() != VolumePhase::kOpen) return volume_->CheckOpen();
  hands_over_ = true;
  context_.host.ChangeRole(
      RoleKind::kMirror,
      absl::UnavailableError("another region is about to write: retry in a moment"));
  return absl::OkStatus();
}

absl::Status WriterRole::BecomeReader(VolumeEpoch epoch) {
  if (volume_->phase() != VolumePhase::kOpen || volume_->epoch() != epoch) {
    return absl::AbortedError(Text("this node is not the open writer of epoch ", epoch));
  }
  if (!CanFindSuccessor()) {
    return absl::FailedPreconditionError("this node knows of no other that could write");
  }
  context_.host.ChangeRole(
      RoleKind::kReader,
      absl::UnavailableError("another node is about to write: retry in a moment"));
  return absl::OkStatus();
}

void WriterRole::FillStatus(v1::ComputeStatus* status, uint32_t max_pgs) const {
  FillWriterStatus(volume_->status(max_pgs), status);
  if (max_pgs == rpc::kAllPgs) AddAckTimes(*volume_, status);
  FillArchiveProgress(archiver_->status(), status->mutable_archive());
  if (copier_ != nullptr) FillBranchProgress(copier_->progress(), status->mutable_branch());
  attached_.AddReadHolds(status);
}

std::vector<prometheus::MetricFamily> WriterRole::Metrics() const {
  std::vector<prometheus::MetricFamily> families = WriterMetrics(*volume_);
  attached_.AddSqlMetrics(&families);
  families.push_back(rpc::Total("sextant_sql_staged_commits_total",
                                "Large transactions that were committed in stages",
                                sql::VolumeFile::staged_commits()));
  AddShardMetrics(*shard_, &families);
  const backup::ArchiverStatus archive = archiver_->status();
  if (archive.setting) {
    families.push_back(
        Gauge("sextant_archive_behind_seconds",
              "Archive lag: all commits that were durable this many seconds ago are archived",
              static_cast<uint64_t>(absl::ToInt64Seconds(archive.behind))));
    families.push_back(Gauge("sextant_archive_restorable",
                             "1 if the target holds a state of the database that can be restored",
                             archive.progress.lsn != Lsn() ? 1 : 0));
  }
  return families;
}

std::optional<ComputeNodeAddress> WriterRole::Writer() const {
  if (volume_->phase() != VolumePhase::kOpen) return std::nullopt;
  return context_.host.self();
}

void WriterRole::ReplaceSegment(const v1::ReplaceSegmentRequest& request,
                                std::function<void(absl::Status)> done) {
  volume_->members().ReplaceSegment(PgId(request.pg()), request.from(), request.to(),
                                    request.hold(), std::move(done), ExpectedMembership(request));
}

absl::Status WriterRole::UndoReplace(const v1::UndoReplaceRequest& request) {
  return volume_->members().UndoReplacement(PgId(request.pg()), request.from(),
                                            ExpectedMembership(request));
}

}  // namespace sextant::server

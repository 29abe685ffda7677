// See reader_role.h.
#include "compute-node/server/reader_role.h"

#include <utility>

#include "common/base/node_address.h"
#include "common/rpc/region_wire.h"
#include "compute-node/server/reader_report.h"
#include "compute-node/server/role_parts.h"
#include "compute-node/volume/grpc_redo_source.h"

namespace sextant::server {
namespace {

absl::Status NotTheWriter() {
  return absl::FailedPreconditionError("this node only reads: its ComputeService names the writer");
}

std::unique_ptr<compute::RedoSource> MakeSource(
    const RoleContext& context, std::function<void(const v1::ComputeStatus*)> on_searched) {
  compute::GrpcRedoSourceOptions options{.on_searched = std::move(on_searched)};
  options.nodes = [&directory = context.nodes] {
    std::vector<compute::ComputeNodeName> nodes;
    for (const ComputeNodeAddress& node : directory.OtherComputeNodes()) {
      nodes.push_back({.node = node.node, .address = node.address});
    }
    return nodes;
  };
  options.volume = context.flags.volume.id;
  return compute::MakeGrpcRedoSource(std::move(options));
}

}  // namespace

absl::Status ReaderRole::Start() {
  compute::ReaderVolumeOptions options;
  options.node = context_.flags.node;
  options.fetch = context_.flags.volume.fetch;
  options.page_cache_bytes = context_.flags.volume.page_cache_bytes;
  options.page_file = context_.flags.volume.page_file;
  options.former_cache = context_.handover.cache;
  options.holds_hot_pages = !context_.flags.failover.is_off;
  ComputeLatencies& latencies = context_.latencies;
  options.on_fetched = [&latencies](absl::Duration took) { latencies.ObservePageRead(took); };
  options.on_visible = [&latencies, this](absl::Duration lag, uint64_t commits) {
    latencies.ObserveLag(lag, commits);
    context_.activity.NoteLag(lag, commits);
  };
  options.name_sessions = [this] { return attached_.NameReadHolds(); };
  context_.redo.Refuse(NotTheWriter());
  auto peers = MakePeers(context_, &timers_, &options);
  volume_ = std::make_unique<compute::ReaderVolume>(
      std::move(options), std::move(peers),
      MakeSource(context_, [this](const v1::ComputeStatus* mirror) { NoteReplaced(mirror); }));
  attached_.AttachReadOnlyLog(volume_.get());
  volume_->Start([this] {
    attached_.AttachSql(volume_.get(), [this] { return Writer(); });
    context_.host.SetReady(true);
  });
  if (!context_.flags.failover.is_off) WatchTheWriter();
  return absl::OkStatus();
}

void ReaderRole::WatchTheWriter() {
  const FailoverFlags& flags = context_.flags.failover;
  FailoverWatchOptions options;
  options.machine.node = context_.flags.node;
  options.volume = context_.flags.volume.id;
  if (flags.priority) options.machine.priority = *flags.priority;
  if (flags.after_ms) options.machine.after = absl::Milliseconds(*flags.after_ms);
  options.machine.has_lost_role = context_.handover.has_taken_over;
  options.machine.has_opened = std::exchange(context_.handover.has_opened, false);
  options.machine.least_room = compute::RoomNeeded(0, compute::RoomUse::kGrows,
                                                   context_.flags.volume.writer.room_kept_bytes);
  if (context_.flags.volume.is_pinned) options.machine.pinned = options.volume;
  options.nodes = &context_.nodes;
  options.vdl = [this] { return volume_->vdl(); };
  options.claim = [this] {
    // Another region may have begun to write: a mirror finds out first.
    context_.host.ChangeRole(
        context_.nodes.Get()->has_other_regions() ? RoleKind::kMirror : RoleKind::kWriter,
        absl::UnavailableError("the writer is gone, and this node takes its place: connect again"));
  };
  failover_ = std::make_unique<FailoverWatch>(std::move(options));
  failover_->Start();
}

// What it shows may be lost in the region that writes now, so it forgets all of it.
void ReaderRole::NoteReplaced(const v1::ComputeStatus* mirror) {
  const bool is_replaced = mirror != nullptr && mirror->replaced_by() >= volume_->epoch().value();
  {
    std::lock_guard lock(mutex_);
    replaced_mirror_ = is_replaced ? std::optional(*mirror) : std::nullopt;
  }
  if (is_replaced && volume_->CheckOpen().ok()) {
    context_.host.RestartRole(absl::UnavailableError(mirror->detail()));
  }
}

void ReaderRole::Stop(const absl::Status& why) {
  if (failover_ != nullptr) {
    failover_->Shutdown();
    const std::optional<VolumeEpoch> seen =
        was_promoted_ ? std::nullopt : failover_->claimed_after();
    context_.handover.has_taken_over = seen.has_value();
    context_.handover.candidacy = seen ? std::optional(compute::Candidacy{*seen}) : std::nullopt;
  }
  attached_.Detach(why, {.stop = [this] { volume_->Shutdown(); }});
  context_.handover.history = volume_->History();
  context_.handover.cache = volume_->HandOverCache();
  context_.handover.was_promoted = was_promoted_;
}

void ReaderRole::FillStatus(v1::ComputeStatus* status, uint32_t /*max_pgs*/) const {
  FillReaderStatus(volume_->status(), status);
  attached_.AddReadHolds(status);
  v1::FailoverProgress* failover = status->mutable_reader()->mutable_failover();
  failover->set_may_lead(failover_ != nullptr);
  if (failover_ != nullptr) failover_->FillStatus(failover);
  std::lock_guard lock(mutex_);
  if (const auto& mirror = replaced_mirror_) {
    rpc::FillReplaced(VolumeId(mirror->volume()), VolumeEpoch(mirror->replaced_by()),
                      mirror->detail(), status);
  }
}

std::vector<prometheus::MetricFamily> ReaderRole::Metrics() const {
  std::vector<prometheus::MetricFamily> families = ReaderMetrics(*volume_);
  attached_.AddSqlMetrics(&families);
  return families;
}

absl::StatusOr<PromotionAnswer> ReaderRole::Promotion(bool) {
  was_promoted_ = true;
  // New segments of a following region look like those of a new primary. A mirror asks the other
  // regions before it decides which they are.
  const bool must_ask = context_.flags.volume.is_pinned && !volume_->CheckOpen().ok() &&
                        context_.nodes.Get()->has_other_regions();
  return PromotionAnswer{must_ask ? RoleKind::kMirror : RoleKind::kWriter};
}

std::optional<ComputeNodeAddress> ReaderRole::Writer() const {
  const std::optional<compute::ComputeNodeName> writer = volume_->writer();
  if (!writer) return std::nullopt;
  return ComputeNodeAddress{writer->node, WithoutNode(writer->address)};
}

}  // namespace sextant::server

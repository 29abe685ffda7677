// See binlog_replica_role.h. Following, rewinding and seeding: binlog_replica_follow.cc; pledging
// and being promoted: binlog_replica_promotion.cc.
#include "compute-node/server/binlog_replica_role.h"

#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "compute-node/server/compute_metrics.h"

namespace sextant::server {

BinlogReplicaRole::BinlogReplicaRole(const RoleContext& context)
    : context_(context), peers_(context.flags.first_nodes.compute_nodes, context.flags.node) {}

absl::Status BinlogReplicaRole::Start() {
  RETURN_IF_ERROR(OpenCopy());
  context_.binlog.Attach(this);
  // The source of the last tenure goes on as that, unless it was replaced.
  const binlog::NodeState state = copy()->data->state();
  if (state.source != binlog::SourceId(0)) {
    const std::vector<BinlogPeer> others = peers_.AskPatiently();
    if (BinlogPeers::Highest(others, &v1::BinlogStatus::tenure) <= state.tenure) {
      context_.host.ChangeRole(RoleKind::kBinlogSource,
                               absl::UnavailableError("this node is the source: connect again"));
      return absl::OkStatus();
    }
  }
  context_.host.SetReady(state.is_whole);
  follow_.Start("binlog-follow", [this] { return FollowSource(); });
  watch_.Start(
      "binlog-watch", [this] { return Watch(); }, BinlogPeers::kWatchInterval);
  return absl::OkStatus();
}

void BinlogReplicaRole::Stop(const absl::Status& why) {
  {
    std::lock_guard lock(mutex_);
    is_stopping_ = true;
    if (call_ != nullptr) call_->TryCancel();
  }
  watch_.RequestStop();
  follow_.Stop();
  watch_.Stop();
  SavePromotion();
  context_.binlog.Detach(why);
  context_.binlog.AwaitUnused();
  CloseCopy(why).IgnoreError();  // refused only while it is not stopping
}

std::shared_ptr<BinlogReplicaRole::Copy> BinlogReplicaRole::copy() const {
  std::lock_guard lock(mutex_);
  return copy_;
}

absl::Status BinlogReplicaRole::OpenCopy() {
  const BinlogFlags& flags = context_.flags.binlog;
  auto fresh = std::make_shared<Copy>(context_);
  ASSIGN_OR_RETURN(fresh->data, binlog::LocalData::Open(flags.data_dir, binlog::ReplicaId(DrawId()),
                                                        {.max_file_bytes = flags.file_bytes}));
  fresh->engine =
      std::make_unique<binlog::ReplicaEngine>(fresh->data.get(), binlog::ReplicaOptions{});
  fresh->attached.AttachSql(fresh->engine.get(), [this] { return Writer(); });
  std::lock_guard lock(mutex_);
  copy_ = std::move(fresh);
  return absl::OkStatus();
}

absl::Status BinlogReplicaRole::CloseCopy(const absl::Status& why) {
  std::shared_ptr<Copy> old;
  {
    std::lock_guard lock(mutex_);
    if (claim_ != 0 && !is_stopping_) {
      return absl::CancelledError("this node is being promoted with the transactions that it has");
    }
    old = std::exchange(copy_, nullptr);
  }
  if (old == nullptr) return absl::OkStatus();
  old->attached.Detach(why, {.stop = [&old] { old->engine->Stop(/*apply_all=*/false); }});
  return absl::OkStatus();
}

std::shared_ptr<binlog::LocalData> BinlogReplicaRole::data() {
  const std::shared_ptr<Copy> now = copy();
  return now == nullptr ? nullptr : now->data;
}

binlog::TxnSeq BinlogReplicaRole::synced() const {
  const std::shared_ptr<Copy> now = copy();
  return now == nullptr ? binlog::TxnSeq(0) : now->engine->status().synced;
}

std::optional<ComputeNodeAddress> BinlogReplicaRole::Writer() const {
  std::lock_guard lock(mutex_);
  return source_;
}

void BinlogReplicaRole::FillStatus(v1::ComputeStatus* status, uint32_t /*max_pgs*/) const {
  const std::shared_ptr<Copy> now = copy();
  if (now == nullptr) {
    std::lock_guard lock(mutex_);
    status->set_phase(NameOf(NodePhase::kSeeding));
    status->set_detail(seeding_);
    return;
  }
  const binlog::ReplicaStatus replica = now->engine->status();
  status->set_phase(NameOf(!replica.broken.ok()   ? NodePhase::kFailed
                           : replica.is_connected ? NodePhase::kFollowing
                                                  : NodePhase::kCutOff));
  const binlog::NodeState state = now->data->state();
  const std::optional<binlog::Pledge> awaited = binlog::Awaited(state.pledges, state.tenure);
  if (!replica.broken.ok()) {
    status->set_detail(std::string(View(replica.broken.message())));
  } else if (awaited.has_value()) {
    status->set_detail(Text("waits for ", awaited->candidate, " to become the source of term ",
                            awaited->tenure, ": bring it back, or promote another replica"));
  }
  // What it lacks of a later one, it cannot show.
  status->set_epoch(state.held);
  status->set_head(replica.received.last().value());
  status->set_vcl(replica.synced.value());
  status->set_vdl(replica.applied.value());
  v1::ReaderProgress* reader = status->mutable_reader();
  reader->set_is_connected(replica.is_connected);
  reader->set_published(replica.applied.value());
  if (replica.lag.has_value()) reader->set_lag_ms(absl::ToDoubleMilliseconds(*replica.lag));
}

void BinlogReplicaRole::FillStatus(v1::BinlogStatus* status) const {
  status->set_node(context_.flags.node);
  status->set_role(NameOf(kind()));
  status->set_acks(static_cast<uint32_t>(context_.flags.binlog.semi_sync_acks));
  std::shared_ptr<Copy> now;
  {
    std::lock_guard lock(mutex_);
    status->set_claim(claim_);
    status->set_seeding(seeding_);
    now = copy_;
  }
  if (now == nullptr) return;
  const binlog::ReplicaStatus replica = now->engine->status();
  status->set_history(replica.received.Through(replica.synced).ToString());
  status->set_applied(replica.applied.value());
  status->set_is_connected(replica.is_connected);
  if (replica.lag.has_value()) status->set_lag_ms(absl::ToDoubleMilliseconds(*replica.lag));
  if (!replica.broken.ok()) status->set_broken(std::string(View(replica.broken.message())));
  status->set_binlog_bytes(replica.relay_bytes);
  FillState(now->data->state(), status);
}

std::vector<prometheus::MetricFamily> BinlogReplicaRole::Metrics() const {
  const std::shared_ptr<Copy> now = copy();
  if (now == nullptr) return {};
  const binlog::ReplicaStatus replica = now->engine->status();
  std::vector<prometheus::MetricFamily> families = {
      Gauge("sextant_binlog_synced", "Newest transaction in the synced relay log",
            replica.synced.value()),
      Gauge("sextant_binlog_applied", "Newest transaction visible to reads",
            replica.applied.value()),
      Gauge("sextant_binlog_connected", "1 while connected to the source", replica.is_connected),
      Gauge("sextant_binlog_broken", "1 if the replica has stopped applying transactions",
            !replica.broken.ok()),
      Total("sextant_binlog_bytes_total", "Bytes written to the relay log", replica.relay_bytes),
  };
  if (replica.lag.has_value()) {  // unknown is not 0
    families.push_back(Gauge("sextant_binlog_lag_milliseconds",
                             "Time from a commit on the source until it is visible here, measured "
                             "with both nodes' clocks",
                             static_cast<uint64_t>(absl::ToInt64Milliseconds(*replica.lag))));
  }
  return families;
}

}  // namespace sextant::server

// See binlog_source_role.h.
#include "compute-node/server/binlog_source_role.h"

#include <spdlog/spdlog.h>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "compute-node/server/compute_metrics.h"

namespace sextant::server {

BinlogSourceRole::BinlogSourceRole(const RoleContext& context)
    : context_(context), peers_(context.flags.first_nodes.compute_nodes, context.flags.node) {}

absl::Status BinlogSourceRole::Start() {
  const BinlogFlags& flags = context_.flags.binlog;
  ASSIGN_OR_RETURN(data_, binlog::LocalData::Open(flags.data_dir, binlog::ReplicaId(DrawId()),
                                                  {.max_file_bytes = flags.file_bytes}));
  if (const std::string why = WhyNotToLead(); !why.empty()) {
    StepDown(why);
    return absl::OkStatus();
  }
  binlog::SourceOptions options;
  options.semi_sync = {.acks = flags.semi_sync_acks,
                       .may_fall_back = flags.fall_back_ms > 0,
                       .fall_back_after = absl::Milliseconds(flags.fall_back_ms)};
  options.on_failed = [this](const absl::Status& why) { context_.host.Fail(why); };
  ASSIGN_OR_RETURN(engine_, binlog::SourceEngine::Start(data_.get(), &attached_.write_lock(),
                                                        binlog::SourceId(DrawId()), options));
  attached_.AttachSql(engine_.get());
  context_.binlog.Attach(this);
  context_.host.SetReady(true);
  spdlog::info("this node is the source{}", rpc::Fields("tenure", data_->state().tenure, "history",
                                                        engine_->status().history.ToString()));
  watch_.Start(
      "binlog-watch", [this] { return Watch(); }, BinlogPeers::kWatchInterval);
  return absl::OkStatus();
}

// Only two may begin: whoever was made the source by a promotion (or as the first one) and was not
// replaced since, and the first of all.
std::string BinlogSourceRole::WhyNotToLead() const {
  const binlog::NodeState state = data_->state();
  const std::vector<BinlogPeer> others = peers_.AskPatiently();
  const uint64_t heard = BinlogPeers::Highest(others, &v1::BinlogStatus::tenure);
  const bool is_first = state.tenure == 0 && data_->store().history().is_empty();
  if (is_first && heard > 0) {
    return "the other nodes have had a source, and this folder is new";
  }
  if (state.source == binlog::SourceId(0) && !is_first) {
    return "this node was replaced as the source, or never was the source";
  }
  if (heard <= state.tenure) return "";
  return Text("the newest term is ", heard, ", and this node's is ", state.tenure);
}

void BinlogSourceRole::StepDown(const std::string& why) {
  context_.host.ChangeRole(
      RoleKind::kBinlogReplica,
      absl::UnavailableError(Text("this node is not the source (", why, "): connect again")));
}

absl::Duration BinlogSourceRole::Watch() {
  const std::vector<BinlogPeer> others = peers_.Ask();
  const BinlogPeer* source = BinlogPeers::FindSource(others, data_->state().tenure + 1);
  if (source == nullptr) return BinlogPeers::kWatchInterval;
  StepDown(Text(source->address.node, " is the source of term ", source->status.tenure()));
  return absl::InfiniteDuration();
}

void BinlogSourceRole::Stop(const absl::Status& why) {
  watch_.Stop();
  const auto stop_engine = [this] {
    if (engine_ != nullptr) engine_->Stop();
  };
  attached_.Detach(why, {.drain = [&] { context_.binlog.Detach(why); }, .stop = stop_engine});
  context_.binlog.AwaitUnused();
}

// It goes on as the source: without acknowledgements it answers nobody, and if the promotion is
// given up nothing has happened.
absl::Status BinlogSourceRole::Pledge(const binlog::Pledge& asked) {
  std::lock_guard lock(pledge_mutex_);
  const binlog::NodeState state = data_->state();
  RETURN_IF_ERROR(binlog::CheckPledge(state.pledges, state.tenure, asked));
  return data_->UpdateState([&asked](binlog::NodeState* now) { Give(asked, &now->pledges); });
}

void BinlogSourceRole::FillStatus(v1::ComputeStatus* status, uint32_t /*max_pgs*/) const {
  if (engine_ == nullptr) return status->set_phase(NameOf(NodePhase::kReplaced));
  const binlog::SourceStatus now = engine_->status();
  status->set_phase(NameOf(NodePhase::kOpen));
  status->set_epoch(now.tenure);
  status->set_detail(Text("replication ", NameOf(now.mode), ", ", now.joined, " followers"));
  status->set_head(now.head.value());
  status->set_vcl(now.synced.value());
  status->set_vdl(now.durable.value());
  status->set_waits(now.waits);
  status->set_wait_seconds(absl::ToDoubleSeconds(now.oldest_wait));
  status->set_commits(now.commits);
}

void BinlogSourceRole::FillStatus(v1::BinlogStatus* status) const {
  const binlog::SourceStatus now = engine_->status();
  status->set_node(context_.flags.node);
  status->set_role(NameOf(kind()));
  status->set_history(now.history.Through(now.synced).ToString());
  status->set_applied(now.head.value());
  status->set_mode(NameOf(now.mode));
  status->set_acks(static_cast<uint32_t>(context_.flags.binlog.semi_sync_acks));
  status->set_head(now.head.value());
  status->set_durable(now.durable.value());
  for (const binlog::SourceMachine::Follower& follower : now.followers) {
    v1::FollowerInfo* info = status->add_followers();
    info->set_node(follower.node);
    info->set_acked(follower.acked.value());
    info->set_is_connected(follower.is_joined);
  }
  status->set_is_connected(true);
  status->set_commits(now.commits);
  status->set_syncs(now.syncs);
  status->set_binlog_bytes(now.binlog_bytes);
  FillState(data_->state(), status);
}

std::vector<prometheus::MetricFamily> BinlogSourceRole::Metrics() const {
  if (engine_ == nullptr) return {};
  const binlog::SourceStatus now = engine_->status();
  return {
      Gauge("sextant_volume_is_open", "1 when the source takes commits", 1),
      Gauge("sextant_binlog_head", "Newest transaction of the binlog", now.head.value()),
      Gauge("sextant_binlog_synced", "Newest transaction synced", now.synced.value()),
      Gauge("sextant_binlog_durable", "Newest transaction acknowledged to clients",
            now.durable.value()),
      Gauge("sextant_binlog_followers", "Replicas that follow", now.joined),
      Gauge("sextant_binlog_degraded", "1 while semi-sync has fallen back to async",
            now.mode == binlog::SyncMode::kDegraded),
      Gauge("sextant_commits_waiting", "Replies waiting until enough nodes hold their commits",
            now.waits),
      Gauge("sextant_oldest_wait_seconds", "How long the oldest commit has waited for replicas",
            static_cast<uint64_t>(absl::ToInt64Seconds(now.oldest_wait))),
      Total("sextant_commits_total", "Transactions appended to the binlog", now.commits),
      Total("sextant_binlog_syncs_total", "Syncs of the binlog, one for a group of commits",
            now.syncs),
      Total("sextant_binlog_bytes_total", "Bytes written to the binlog", now.binlog_bytes),
  };
}

}  // namespace sextant::server

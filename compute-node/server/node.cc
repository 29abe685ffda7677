// See node.h.
#include "compute-node/server/node.h"

#include <signal.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/channel/loop.h"
#include "common/channel/sockets.h"
#include "common/rpc/logging.h"
#include "common/rpc/metric_values.h"
#include "common/rpc/status_wire.h"
#include "common/rpc/tls.h"
#include "common/run/clock.h"
#include "common/run/watchdog.h"
#include "compute-node/server/crash_restart.h"
#include "compute-node/server/first_role.h"
#include "compute-node/server/health.h"
#include "compute-node/server/node_reload.h"
#include "compute-node/server/usage_metrics.h"

namespace sextant::server {
namespace {

absl::Status BetweenRoles() {
  return absl::UnavailableError("this node is changing its role: ask again");
}

}  // namespace

std::vector<prometheus::MetricFamily> Node::Metrics() const {
  std::shared_lock lock(role_mutex_);
  if (role_ == nullptr) return {};
  std::vector<prometheus::MetricFamily> families = role_->Metrics();
  AddTransactionMetrics(activity_.contention().totals(), &families);
  AddConsumerMetrics(volume_service_.consumers().List(), &families);
  v1::ComputeStatus status;
  role_->FillStatus(&status, /*max_pgs=*/0);
  AddNamedConsumerMetrics(status.named_consumers(), &families);
  log_service_.FillStatus(&status);
  AddRecordLogMetrics(status, &families);
  return families;
}

Node::Node(ComputeFlags flags)
    : flags_(std::move(flags)),
      registry_(std::make_shared<prometheus::Registry>()),
      latencies_(registry_.get()),
      users_(flags_.needs_login || rpc::IsTlsOn(), [this] { UsersChanged(); }),
      compute_service_(this, &users_.authenticator(), flags_.node),
      volume_service_(&users_.authenticator(), flags_.node),
      sql_service_(&users_, flags_.node),
      redo_service_(&users_.authenticator()),
      binlog_service_(&users_.authenticator()),
      change_source_(&volume_service_, {.database = flags_.database,
                                        .makes_misfits_null = flags_.binlog_misfits == "null",
                                        .has_32_bit_files = flags_.binlog_file_numbers == 32,
                                        .is_binlog_mode = IsBinlogRole(ParseRole(flags_.role))}),
      context_{flags_,          nodes_,     *this,     sql_service_, volume_service_, redo_service_,
               binlog_service_, latencies_, handover_, activity_,    shards_},
      kind_(ParseRole(flags_.role).value_or(RoleKind::kWriter)) {
  volume_service_.SetShardCheck([this] { return sql_service_.sessions().is_sharded(); });
  volume_service_.SetShardList([this](v1::GetVolumeResponse* response) {
    for (const client::DatabaseEntry& entry : shards_.List()) {
      v1::GetVolumeResponse::Shard* const shard = response->add_shards();
      shard->set_name(entry.name);
      shard->mutable_nodes()->Add(entry.nodes.begin(), entry.nodes.end());
    }
  });
  volume_service_.SetUsersWait([this] { return users_.AwaitCurrent(); });
  if (flags_.failover.is_read_only) {
    sql_service_.sessions().ServeReadOnlyLogins();
    volume_service_.ServeReadOnlyLogins();
  }
  if (flags_.binlog.data_dir.empty()) sql_service_.sessions().SetRouters(&shards_.routers());
}

Node::~Node() { Stop().IgnoreError(); }

absl::Status Node::Start() {
  RETURN_IF_ERROR(StartListeners());
  const std::string http = listeners_.http_address(), mysql = listeners_.mysql_address();
  rpc::ServerOptions options = flags_.common.server;
  if (flags_.has_sql_channel) {
    sql_channel_ = std::make_unique<SqlChannel>(&sql_service_);
    append_channel_ = std::make_unique<AppendChannel>(&volume_service_, channel::Loop::Shared());
    options.take_frames = [this](int fd) {
      if (channel::TakePrefix(fd, channel::kAppendChannelPrefix)) return append_channel_->Take(fd);
      sql_channel_->Take(fd);
    };
  }
  ASSIGN_OR_RETURN(
      server_,
      rpc::Server::Start(
          options,
          {&compute_service_, &volume_service_, &log_service_, &sql_service_, &redo_service_,
           &binlog_service_},
          registry_,
          {rpc::LiveMetrics([this] { return Metrics(); }),
           rpc::LiveGauge(
               "sextant_sql_channels", "SQL channels that are open",
               [this] { return sql_channel_ != nullptr ? sql_channel_->open_connections() : 0; }),
           rpc::LiveGauge("sextant_append_channels", "Append channels that are open", [this] {
             return append_channel_ != nullptr ? append_channel_->open_connections() : 0;
           })}));
  spdlog::info("compute node listens{}",
               rpc::Fields("listen", server_->address(), "metrics", server_->metrics_address(),
                           "mysql", mysql, "http", http));
  KeepForRestart(server_->address(), server_->metrics_address(), http, mysql);
  bound_ = server_->address();
  RETURN_IF_ERROR(StartFirstRole());
  thread_ = run::Thread("roles", [this] { RunChanges(); });
  reload_ = WatchNodes(flags_, &nodes_, [this] { RegionsChanged(); });
  if (reload_ != nullptr) reload_->Start();
  announcer_.Start();
  seconds_.Start(
      "every-second", [this] { return WatchActivity(); }, WatchActivity());
  return absl::OkStatus();
}

// The server already takes calls. They read the role, and may have asked for the one after this.
absl::Status Node::StartFirstRole() {
  std::unique_lock lock(mutex_);
  const RoleKind wanted = kind_;
  lock.unlock();
  const FirstRole first = ChooseFirstRole(wanted, flags_, self());
  lock.lock();
  if (!change_.has_value()) kind_ = first.kind;
  lock.unlock();
  handover_.candidacy = first.candidacy;
  return StartRole(first.kind);
}

frontend::HealthChecks Node::MakeHealthChecks() {
  const auto check = [this](absl::Status (*check_role)(const v1::ComputeStatus&)) -> absl::Status {
    v1::ComputeStatus status;
    {
      std::shared_lock lock(role_mutex_);
      if (role_ == nullptr) return BetweenRoles();
      status.set_role(NameOf(role_->kind()));
      status.set_is_read_only(flags_.failover.is_read_only);
      role_->FillStatus(&status, /*max_pgs=*/0);
    }
    RETURN_IF_ERROR(check_role(status));
    return sql_service_.sessions().CheckServing();
  };
  const auto check_logins = [this]() -> absl::Status {
    if (users_.is_known()) return absl::OkStatus();
    RETURN_IF_ERROR(sql_service_.sessions().CheckServing());
    return absl::UnavailableError("this node has not read the users yet");
  };
  return {.logins = check_logins,
          .writer = [check] { return check(CheckIsWriter); },
          .reader = [check] { return check(CheckIsReader); }};
}

absl::Status Node::StartListeners() {
  frontend::ConsoleOptions options{
      .node = flags_.node,
      .has_tls = frontend::HasTls(flags_.listener_tls, frontend::kHttpProtocol)};
  options.hosts = [this] {
    std::vector<std::string> hosts = AddressesOf(nodes_.Get()->compute_nodes);
    for (std::string& host : hosts) host = HostOf(host);
    return hosts;
  };
  console_ = std::make_unique<frontend::ConsoleHandler>(
      &look_, listeners_.sql_handler(), &users_.authenticator(), std::move(options));
  RETURN_IF_ERROR(listeners_.Start(flags_.http_listen, flags_.mysql_listen, console_.get(),
                                   flags_.listener_tls, MakeHealthChecks(), &change_source_));
  const std::string bound = listeners_.http_address();
  std::lock_guard lock(mutex_);
  http_address_ = bound;
  return absl::OkStatus();
}

std::string Node::HttpAddress() const {
  std::lock_guard lock(mutex_);
  const HostPort at = ParseHostPort(http_address_).value_or(HostPort());
  if (at.host != "0.0.0.0" && at.host != "::") return http_address_;
  return WithPort(nodes_.Self(flags_.common.server.listen).address, at.port);
}

// The epochs that a writer or mirror may claim depend on the names of all regions.
void Node::RegionsChanged() {
  if (const std::lock_guard lock(mutex_); kind_ == RoleKind::kReader) return;
  RestartRole(absl::UnavailableError("a region was added or removed: connect again"));
}

absl::Duration Node::WatchActivity() {
  v1::ComputeStatus status;
  FillStatus(&status, activity_.NeedsGroups() ? rpc::kAllPgs : 0);
  activity_.Tick(status, absl::Now());
  ExplainWait(status);
  log_service_.Tick();
  return absl::Seconds(1);
}

void Node::ExplainWait(const v1::ComputeStatus& status) {
  if (status.replaced_by() != 0) {
    sql_service_.executor().Explain(absl::UnavailableError(status.detail()));
    volume_service_.Explain(absl::UnavailableError(status.detail()));
    return users_.ExplainUnknown(status.detail());
  }
  const bool is_opening =
      rpc::PhaseOf(status) == NodePhase::kWaiting || rpc::PhaseOf(status) == NodePhase::kRecovering;
  if (!is_opening || status.detail().empty() || IsBinlogRole(rpc::RoleOf(status))) return;
  const std::string& obstacle = status.reader().failover().obstacle();
  std::string why =
      Text("the volume is not open yet: ", status.detail(), obstacle.empty() ? "" : "; ", obstacle);
  // As in the status, callers that must log in learn nothing about the storage nodes.
  if (flags_.needs_login || rpc::IsTlsOn()) {
    why =
        "the volume is not open yet, because this node is waiting for other nodes: `sextant "
        "cluster status` shows for which";
  }
  sql_service_.executor().Explain(absl::UnavailableError(why));
  users_.ExplainUnknown(std::move(why));
}

absl::Status Node::Stop() {
  {
    std::lock_guard lock(mutex_);
    is_stopping_ = true;
    changed_.notify_all();
  }
  if (thread_.joinable()) thread_.join();
  reload_ = nullptr;
  announcer_.Stop();
  seconds_.Stop();
  look_.Stop();
  if (server_ != nullptr) {
    StopRole(absl::UnavailableError("this node is shutting down: connect to another one"));
    listeners_.Stop();
    if (sql_channel_ != nullptr) sql_channel_->EndAll();
    if (append_channel_ != nullptr) append_channel_->EndAll();
    server_->Stop();
    server_ = nullptr;
  } else {
    // Start has failed. Health checks use members that are destroyed before the listeners.
    listeners_.Stop();
  }
  std::lock_guard lock(mutex_);
  return error_;
}

absl::Status Node::StartRole(RoleKind kind) {
  ASSIGN_OR_RETURN(std::unique_ptr<Role> role, MakeRole(kind, context_));
  spdlog::info("role begins{}", rpc::Fields("role", NameOf(kind)));
  KeepForRestart(NameOf(kind));
  RETURN_IF_ERROR(role->Start());
  std::unique_lock lock(role_mutex_);
  role_ = std::move(role);
  return absl::OkStatus();
}

void Node::StopRole(const absl::Status& why) {
  SetReady(false);
  // It can be asked for its status until it has stopped; the lock is for the pointer alone, which
  // only this thread changes.
  if (role_ == nullptr) return;
  role_->Stop(why);
  {
    std::unique_lock lock(role_mutex_);
    former_roles_.push_back(std::move(role_));
  }
  DropFormerRoles();
}

void Node::DropFormerRoles() {
  std::erase_if(former_roles_, [](const auto& role) { return !role->HasWorkLeft(); });
}

void Node::RunChanges() {
  std::unique_lock lock(mutex_);
  for (;;) {
    const auto is_due = [this] { return is_stopping_ || change_.has_value(); };
    while (!former_roles_.empty() && !changed_.wait_for(lock, absl::Seconds(1), is_due)) {
      lock.unlock();
      DropFormerRoles();
      lock.lock();
    }
    changed_.wait(lock, is_due);
    if (is_stopping_) return;
    const Change change = *std::exchange(change_, std::nullopt);
    handover_.above_epoch = above_epoch_;
    lock.unlock();
    StopRole(change.why);
    handover_.repair = change.repair;
    const absl::Status started = StartRole(change.next);
    if (!started.ok()) Fail(started);
    lock.lock();
  }
}

void Node::SetReady(bool is_ready) {
  std::lock_guard lock(mutex_);
  is_ready_ = is_ready;
  server_->SetReady(is_ready_ && users_.is_known());
}

void Node::UsersChanged() {
  sql_service_.EndRevoked();
  volume_service_.EndRevoked();
  redo_service_.EndRevoked();
  if (const std::string exposure = Exposure(); !exposure.empty()) {
    spdlog::warn("{}{}", exposure, rpc::Fields("listen", server_->address()));
  }
  std::lock_guard lock(mutex_);
  server_->SetReady(is_ready_);
}

std::string Node::Exposure() const {
  const auto is_local = [](const std::string& listen) {
    return listen.empty() || rpc::IsLocalAddress(listen);
  };
  const bool is_hidden = is_local(flags_.common.server.listen) && is_local(flags_.http_listen) &&
                         is_local(flags_.mysql_listen);
  if (is_hidden || !users_.is_known() || users_.authenticator().IsLoginRequired()) return "";
  return "ANYBODY WHO REACHES THIS NODE MAY READ AND CHANGE EVERYTHING: it listens beyond this "
         "host, "
         "without TLS and without users (docs/guides/security.md)";
}

void Node::ChangeRole(RoleKind next, const absl::Status& why) {
  std::lock_guard lock(mutex_);
  if (kind_ == next || is_stopping_) return;
  spdlog::info("role changes{}", rpc::Fields("from", NameOf(kind_), "to", NameOf(next), "why",
                                             std::string(why.message())));
  kind_ = next;
  change_ = Change{next, why};
  repair_order_ = {};
  changed_.notify_all();
}

bool Node::Reopen(const RepairOrder& order, VolumeEpoch seen) {
  std::lock_guard lock(mutex_);
  const bool is_another_writer = seen > reopened_after_;
  if ((repair_order_ == order && !is_another_writer) || is_stopping_) return false;
  reopened_after_ = std::max(reopened_after_, seen);
  spdlog::warn("the operator declares storage nodes lost; repairing the volume{}",
               rpc::Fields("lost", compute::JoinNames(order.lost, ",")));
  if (order.accepts_loss_after) {
    spdlog::warn("the operator accepts the loss of later commits{}",
                 rpc::Fields("lsn", *order.accepts_loss_after));
  }
  kind_ = RoleKind::kWriter;
  change_ =
      Change{kind_, absl::UnavailableError("the volume is being repaired: connect again"), order};
  repair_order_ = order;
  changed_.notify_all();
  return true;
}

void Node::RestartRole(const absl::Status& why) {
  std::lock_guard lock(mutex_);
  if (change_.has_value() || is_stopping_) return;
  spdlog::info("role restarts{}", rpc::Fields("why", std::string(why.message())));
  change_ = Change{kind_, why};
  repair_order_ = {};
  changed_.notify_all();
}

void Node::Fail(const absl::Status& error) {
  {
    std::lock_guard lock(mutex_);
    if (error_.ok()) error_ = error;
  }
  // As if somebody had asked it to stop: the main thread waits for that.
  ::kill(::getpid(), SIGTERM);
}

template <typename Use, typename Result>
Result Node::WithRole(const Use& use, Result otherwise) const {
  std::shared_lock lock(role_mutex_);
  return role_ != nullptr ? use(*role_) : otherwise;
}

void Node::FillStatus(v1::ComputeStatus* status, uint32_t max_pgs) const {
  status->set_node(flags_.node);
  status->set_exposure(Exposure());
  for (std::string& part : run::StuckParts()) status->add_stuck(std::move(part));
  // Two fields, for clients that know no channel with TLS would connect without it.
  status->set_takes_sql_channel(sql_channel_ != nullptr && !rpc::IsTlsOn());
  status->set_takes_sql_channel_by_tls(sql_channel_ != nullptr && rpc::IsTlsOn());
  status->set_is_read_only(flags_.failover.is_read_only);
  const NodeDirectory::Snapshot nodes = nodes_.Get();
  status->set_region(nodes->region);
  if (flags_.database != kMainDatabase) status->set_database(flags_.database);
  if (flags_.branch.has_value()) {
    status->mutable_branch()->set_parent(flags_.branch->parent);
    status->mutable_branch()->set_lsn(flags_.branch->lsn.value());
  }
  distances_.Fill(status);
  status->mutable_clock()->set_time_us(absl::ToUnixMicros(run::WallTime()));
  status->set_utc_offset(absl::FormatTime("%z", absl::Now(), absl::LocalTimeZone()));
  {
    std::lock_guard lock(mutex_);
    status->set_role(NameOf(kind_));
  }
  status->set_http(HttpAddress());
  for (const ComputeNodeAddress& node : nodes->compute_nodes) {
    v1::ComputeNodeAddress* named = status->add_compute_nodes();
    named->set_node(node.node);
    named->set_address(node.address);
  }
  for (const StorageNodeAddress& node : nodes->storage_nodes) {
    v1::StorageEndpoint* named = status->add_storage_endpoints();
    named->set_node(node.member.node);
    named->set_address(node.address);
  }
  for (v1::ChangeConsumer& consumer : volume_service_.consumers().List()) {
    *status->add_consumers() = std::move(consumer);
  }
  log_service_.FillStatus(status);
  status->set_is_shard(volume_service_.is_shard());
  std::shared_lock lock(role_mutex_);
  status->set_volume(flags_.volume.id.value());
  if (role_ == nullptr) {
    status->set_phase(NameOf(NodePhase::kChangingRole));
    return;
  }
  status->set_role(NameOf(role_->kind()));
  if (const std::optional<ComputeNodeAddress> writer = role_->Writer()) {
    status->mutable_writer()->set_node(writer->node);
    status->mutable_writer()->set_address(writer->address);
  }
  role_->FillStatus(status, max_pgs);
  // Tools ask the storage nodes for this volume, and none would mean that of main.
  if (status->volume() == 0) status->set_volume(flags_.volume.id.value());
  lock.unlock();
  if (rpc::PhaseOf(*status) != NodePhase::kOpen) return;
  const std::string hold = sql_service_.sessions().DescribeLongHold();
  if (hold.empty()) return;
  const bool has_detail = !status->detail().empty() && status->detail() != status->phase();
  status->set_detail(has_detail ? Text(hold, "; ", status->detail()) : hold);
}

void Node::FillActivity(uint64_t since_ms, v1::Activity* activity) const {
  activity_.Fill(since_ms, activity);
  AddLockWaits(sql_service_.sessions().List({.role = auth::Role::kAdmin}), activity);
}

void Node::ReplaceSegment(const v1::ReplaceSegmentRequest& request,
                          std::function<void(absl::Status)> done) {
  std::shared_lock lock(role_mutex_);
  if (role_ == nullptr) return done(BetweenRoles());
  role_->ReplaceSegment(request, std::move(done));
}

absl::Status Node::UndoReplace(const v1::UndoReplaceRequest& request) {
  return WithRole([&](Role& role) { return role.UndoReplace(request); }, BetweenRoles());
}

absl::Status Node::HandOver() {
  return WithRole([](Role& role) { return role.HandOver(); }, BetweenRoles());
}

absl::Status Node::StepDown(VolumeEpoch epoch) {
  return WithRole([epoch](Role& role) { return role.BecomeReader(epoch); }, BetweenRoles());
}

absl::Status Node::Promote(const v1::PromoteRequest& request, v1::PromoteResponse* response) {
  if (flags_.failover.is_read_only) {
    return absl::FailedPreconditionError(
        Text(flags_.node,
             " is a read-only reader, and never becomes the writer: promote another reader"));
  }
  absl::StatusOr<PromotionAnswer> answer = BetweenRoles();
  {
    std::lock_guard lock(mutex_);
    above_epoch_ = VolumeEpoch(request.above_epoch());
    // About to lead: asked again, most likely.
    if (kind_ == RoleKind::kWriter || kind_ == RoleKind::kBinlogSource) {
      answer = PromotionAnswer{kind_};
    }
  }
  answer = WithRole([&request](Role& role) { return role.Promotion(request.force()); }, answer);
  RETURN_IF_ERROR(answer.status());
  response->set_role(NameOf(answer->next));
  response->set_warning(answer->warning);
  ChangeRole(answer->next,
             absl::UnavailableError(Text("this node was promoted: it opens the volume as its ",
                                         NameOf(answer->next), ", connect again")));
  return absl::OkStatus();
}

}  // namespace sextant::server

// See failover_watch.h.
#include "compute-node/server/failover_watch.h"

#include <algorithm>
#include <utility>

#include "common/quorum/quorum.h"
#include "common/rpc/clock.h"
#include "common/rpc/status_wire.h"
#include "common/rpc/storage_wire.h"

namespace sextant::server {
namespace {

constexpr absl::Duration kWatchTick = absl::Milliseconds(20);

compute::Failover::Options MachineOptions(const FailoverWatchOptions& options) {
  compute::Failover::Options machine = options.machine;
  for (const auto& node : options.storage_nodes) machine.storage_nodes.push_back(node.node);
  machine.compute_nodes = options.compute_nodes.size();
  return machine;
}

// By its own word it has its storage nodes: only then does it keep others from leading.
bool HasWriteQuorum(const v1::ComputeStatus& writer) {
  if (writer.pgs().empty()) return true;
  const auto& members = writer.pgs(0).members();
  return std::count_if(members.begin(), members.end(), [](const v1::MemberProgress& member) {
           return rpc::StateOf(member) != MemberState::kDown &&
                  rpc::StateOf(member) != MemberState::kLost;
         }) >= quorum::kWriteQuorum;
}

}  // namespace

compute::ComputeNodeWord WordOf(const v1::ComputeStatus& status) {
  using Standing = compute::ComputeNodeWord::Standing;
  compute::ComputeNodeWord word{.node = status.node()};
  if (rpc::RoleOf(status) == RoleKind::kReader) {
    word.standing = Standing::kFollows;
    const v1::FailoverProgress& failover = status.reader().failover();
    word.may_lead = failover.may_lead() && failover.obstacle().empty();
    word.priority = static_cast<int>(failover.priority());
    word.vdl = Lsn(status.vdl());
  } else if (status.replaced_by() != 0) {
    word.standing = Standing::kLeads;  // no other node of its region could do more
  } else if (rpc::IsOpen(status)) {
    word.standing = HasWriteQuorum(status) ? Standing::kLeads : Standing::kSilent;
  } else if (rpc::PhaseOf(status) != NodePhase::kFenced &&
             rpc::PhaseOf(status) != NodePhase::kFailed) {
    word.standing = Standing::kOpens;
  }
  return word;
}

FailoverWatch::FailoverWatch(FailoverWatchOptions options)
    : options_(std::move(options)), machine_(MachineOptions(options_)) {}

void FailoverWatch::Start() { Tick(); }

void FailoverWatch::Tick() {
  const Lsn vdl = options_.vdl();
  Instant next;
  Do([vdl, &next](compute::Failover* machine) {
    machine->Tick(rpc::SteadyNow(), vdl);
    next = machine->sleeps_until();
  });
  timers_.After(std::max(kWatchTick, next - rpc::SteadyNow()), [this] { Tick(); });
}

void FailoverWatch::Do(const std::function<void(compute::Failover*)>& step) {
  compute::Failover::Duties duties;
  {
    std::lock_guard lock(mutex_);
    if (is_shut_down_) return;
    step(&machine_);
    duties = machine_.TakeDuties();
    has_claimed_ |= duties.claims;
  }
  for (const std::string& node : duties.storage_nodes) AskStorageNode(node);
  if (duties.asks_compute_nodes) AskComputeNodes();
  if (duties.claims) options_.claim();
}

void FailoverWatch::AskStorageNode(const std::string& node) {
  using Reply = absl::StatusOr<protocol::NodeStatus>;
  rpc::StorageQuery query{.method = rpc::kStorageStatusMethod, .timeout = poll_timeout()};
  query.request.set_pg(0);
  query.request.set_volume(options_.volume.value());
  const auto named =
      std::ranges::find(options_.storage_nodes, node, &FailoverWatchOptions::Node::node);
  poller_.Start(named->address, query, [this, node](const rpc::Answer<v1::NodeStatus>& answer) {
    const Reply reply = answer.status.ok() ? rpc::FromProto(*answer.status, options_.volume)
                                           : Reply(answer.status.status());
    Do([&](compute::Failover* machine) {
      machine->StorageAnswered(node, reply, rpc::SteadyNow());
    });
  });
}

void FailoverWatch::AskComputeNodes() {
  const rpc::ComputeQuery query = rpc::BriefComputeQuery(poll_timeout());
  for (const auto& node : options_.compute_nodes) {
    poller_.Start(node.address, query, [this](const rpc::Answer<v1::ComputeStatus>& answer) {
      compute::ComputeNodeWord word;
      if (answer.status.ok()) word = WordOf(*answer.status);
      if (absl::IsDeadlineExceeded(answer.status.status())) {
        word.standing = compute::ComputeNodeWord::Standing::kLate;
      }
      Do([&](compute::Failover* machine) { machine->ComputeNodeAnswered(word, rpc::SteadyNow()); });
    });
  }
}

void FailoverWatch::Shutdown() {
  {
    std::lock_guard lock(mutex_);
    is_shut_down_ = true;
  }
  timers_.Shutdown();
  poller_.Shutdown();
}

void FailoverWatch::FillStatus(v1::FailoverProgress* status) const {
  status->set_priority(static_cast<uint32_t>(options_.machine.priority));
  std::lock_guard lock(mutex_);
  status->set_obstacle(machine_.obstacle());
}

bool FailoverWatch::has_claimed() const {
  std::lock_guard lock(mutex_);
  return has_claimed_;
}

}  // namespace sextant::server

// See failover_watch.h.
#include "compute-node/server/failover_watch.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/quorum/quorum.h"
#include "common/rpc/channel.h"
#include "common/rpc/clock.h"
#include "common/rpc/status.h"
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
    : options_(std::move(options)), machine_(MachineOptions(options_)) {
  for (const auto& node : options_.storage_nodes) {
    storage_[node.node] = v1::StorageService::NewStub(rpc::MakeChannel(node.address));
  }
  for (const auto& node : options_.compute_nodes) {
    compute_.push_back(v1::ComputeService::NewStub(rpc::MakeChannel(node.address)));
  }
}

void FailoverWatch::Start() { Tick(); }

void FailoverWatch::Tick() {
  const Lsn vdl = options_.vdl();
  Do([vdl](compute::Failover* machine) { machine->Tick(rpc::SteadyNow(), vdl); });
  timers_.After(kWatchTick, [this] { Tick(); });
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
  for (size_t i = 0; duties.asks_compute_nodes && i < compute_.size(); ++i) AskComputeNode(i);
  if (duties.claims) options_.claim();
}

void FailoverWatch::AskStorageNode(const std::string& node) {
  using Reply = absl::StatusOr<protocol::NodeStatus>;
  v1::GetStatusRequest request;
  request.set_pg(0);
  Ask<v1::NodeStatus>(storage_[node].get(), std::move(request),
                      [this, node](const grpc::Status& outcome, const v1::NodeStatus& response) {
                        const Reply reply = outcome.ok() ? rpc::FromProto(response)
                                                         : Reply(rpc::FromGrpc(outcome, node));
                        Do([&](compute::Failover* machine) {
                          machine->StorageAnswered(node, reply, rpc::SteadyNow());
                        });
                      });
}

void FailoverWatch::AskComputeNode(size_t index) {
  Ask<v1::ComputeStatus>(compute_[index].get(), v1::ComputeStatusRequest(),
                         [this](const grpc::Status& outcome, const v1::ComputeStatus& response) {
                           const compute::ComputeNodeWord word =
                               outcome.ok() ? WordOf(response) : compute::ComputeNodeWord();
                           Do([&](compute::Failover* machine) {
                             machine->ComputeNodeAnswered(word, rpc::SteadyNow());
                           });
                         });
}

template <typename Response, typename Stub, typename Request>
void FailoverWatch::Ask(Stub* stub, Request request,
                        std::function<void(const grpc::Status&, const Response&)> done) {
  struct Call {
    grpc::ClientContext context;
    Request request;
    Response response;
  };
  auto call = std::make_shared<Call>();
  call->request = std::move(request);
  call->context.set_deadline(std::chrono::system_clock::now() +
                             absl::ToChronoMilliseconds(options_.machine.after / 4));
  {
    std::lock_guard lock(mutex_);
    if (is_shut_down_) return;
    contexts_.insert(&call->context);
    ++calls_;
  }
  Call* const started = call.get();
  stub->async()->GetStatus(
      &started->context, &started->request, &started->response,
      [this, call = std::move(call), done = std::move(done)](const grpc::Status& outcome) mutable {
        {
          std::lock_guard lock(mutex_);
          contexts_.erase(&call->context);
        }
        done(outcome, call->response);
        call = nullptr;  // its context refers to the channel
        std::lock_guard lock(mutex_);
        if (--calls_ == 0) idle_.notify_all();
      });
}

void FailoverWatch::Shutdown() {
  {
    std::lock_guard lock(mutex_);
    is_shut_down_ = true;
    for (grpc::ClientContext* context : contexts_) context->TryCancel();
  }
  timers_.Shutdown();
  std::unique_lock lock(mutex_);
  idle_.wait(lock, [this] { return calls_ == 0; });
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

// ReaderHost and a writer that is gone: the product's own machine decides; this is its transport,
// in the place of compute-node/server/failover_watch.h.
#include <algorithm>
#include <utility>

#include "common/rpc/clock.h"
#include "tests/simulation/compute/reader_host.h"

namespace sextant::simulation {

void ReaderHost::BeginWatching() {
  const ComputePlan& plan = *world_.links.plan;
  if (plan.failover_after == absl::ZeroDuration()) return;
  compute::Failover::Options options{
      .node = Text("reader-", reader_),
      .after = plan.failover_after,
      .compute_nodes = OtherNodes(),
      .has_lost_role = std::exchange(has_claimed_, false),
      .has_opened = std::exchange(has_opened_, false),
      .least_room = compute::RoomNeeded(0, compute::RoomUse::kGrows, plan.writer.room_kept_bytes)};
  for (const auto& [node, peer] : running_->peers) options.storage_nodes.push_back(node);
  if (world_.fleet_file != nullptr) options.pinned = kVolumeOfFleet;
  running_->failover.emplace(std::move(options));
  Tick();
}

// It uses the volume's peers, so it waits until the volume has read the file.
void ReaderHost::FollowFleetFile(compute::Failover* machine) {
  if (world_.fleet_file == nullptr || *world_.fleet_file == running_->failover_file) return;
  const compute::NodeSource::Change names = NamesIn(*world_.fleet_file, world_.nodes);
  const auto has_peer = [this](const std::string& node) { return running_->peers.contains(node); };
  if (!std::ranges::all_of(names.listed, has_peer)) return;
  machine->SetNodes(names.listed, OtherNodes(), /*may_copy=*/false, names.holders);
  running_->failover_file = *world_.fleet_file;
}

void ReaderHost::Tick() {
  const ComputePlan& plan = *world_.links.plan;
  sim_.loop.After(plan.tick, process_, [this] {
    Do([this] {
      Step([this](compute::Failover* machine) {
        FollowFleetFile(machine);
        machine->Tick(rpc::SteadyNow(), running_->volume->vdl());
      });
    });
    Tick();
  });
}

// On a thread of the process.
void ReaderHost::Step(const std::function<void(compute::Failover*)>& input) {
  input(&*running_->failover);
  const compute::Failover::Duties duties = running_->failover->TakeDuties();
  for (const std::string& node : duties.storage_nodes) {
    running_->peers.at(node)->GetStatus(
        world_.links.plan->call_timeout,
        [this, node, has_all = duties.asks_all_groups](absl::StatusOr<protocol::NodeStatus> reply) {
          if (Life::IsOver()) return;
          if (reply.ok() && !has_all) {
            std::erase_if(reply->segments,
                          [](const auto& shown) { return shown.segment.pg != PgId(0); });
          }
          Step([&](compute::Failover* machine) {
            machine->StorageAnswered(node, std::move(reply), rpc::SteadyNow());
          });
        });
  }
  for (const size_t node : duties.compute_nodes) {
    const size_t writers = world_.computes.size();
    node < writers ? Ask(node, world_.computes[node]) : Ask(node, others_[node - writers]);
  }
  has_claimed_ |= duties.claims;
  if (duties.claims) sim_.loop.After(absl::ZeroDuration(), kWorld, claim_);
}

template <typename Host>
void ReaderHost::Ask(size_t node, Host* host) {
  using Word = compute::ComputeNodeWord;
  const auto hear = [this, node](const absl::StatusOr<Word>& word) {
    Do([this, node, word] {
      Step([&](compute::Failover* machine) {
        machine->ComputeNodeAnswered(node, word.value_or(Word()), rpc::SteadyNow());
      });
    });
  };
  // A process that does not run refuses the connection.
  if (!host->is_up())
    return sim_.loop.After(absl::ZeroDuration(), process_, [hear] { hear(Word()); });
  world_.links.network->Call<Word>(
      process_, host->process(), world_.links.plan->call_timeout,
      [host](const auto& answer) { answer(host->Word()); }, hear);
}

compute::ComputeNodeWord ReaderHost::Word() const {
  return {.standing = compute::ComputeNodeWord::Standing::kFollows,
          .node = Text("reader-", reader_),
          .may_lead = running_->failover.has_value() && running_->failover->obstacle().empty(),
          .vdl = published()};
}

}  // namespace sextant::simulation

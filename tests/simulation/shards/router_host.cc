// See router_host.h.
#include "tests/simulation/shards/router_host.h"

#include <utility>
#include <vector>

#include "common/run/thread.h"
#include "tests/simulation/shards/shard_client.h"
#include "tests/simulation/shards/shard_reach.h"
#include "tests/simulation/shards/shard_world.h"

namespace sextant::simulation {

RouterHost::RouterHost(ShardWorld* world, std::string name)
    : world_(*world), sim_(world->sim), name_(std::move(name)), process_(sim_.AddProcess()) {}

void RouterHost::Start(bool creates) {
  End();
  sim_.Tell(name_, " starts as process ", process_);
  is_done_ = false;
  sim_.loop.Start(process_);
  life_ = std::make_unique<Life>(&sim_, process_);
  life_->Run([this, creates] { Run(creates); });
}

void RouterHost::End() {
  if (life_ == nullptr) return;
  sim_.loop.Kill(process_);
  life_->End([] {});
  life_ = nullptr;
  world_.faults.ProcessDied(process_);
}

void RouterHost::Kill() {
  if (life_ == nullptr) return;
  sim_.Count(Fault::kRouterKilled);
  End();
  sim_.loop.After(world_.faults.DrawTime(), kWorld, [this] { Start(); });
}

void RouterHost::Run(bool creates) {
  ShardReach reach(&world_, {process_, [this] { Kill(); }, world_.plan.of_clients});
  client::ShardDirectory directory(reach.Finders());
  shard::ShardRouter router;
  if (creates) {
    is_done_ = ShardClient(&world_, &router, &directory, name_).CreateTables();
    return;
  }
  std::vector<run::Thread> threads;
  threads.reserve(world_.plan.clients);
  for (int i = 0; i < world_.plan.clients; ++i) {
    threads.emplace_back([&] {
      ShardClient client(&world_, &router, &directory, name_);
      Work(&client);
    });
  }
  for (run::Thread& thread : threads) thread.join();
  is_done_ = !Life::IsOver();
}

void RouterHost::Work(ShardClient* client) {
  while (world_.faults.is_on() && !Life::IsOver()) client->RunRandomTransaction();
  while (!client->ReadAll() && !Life::IsOver()) run::Pause(absl::Milliseconds(200));
}

}  // namespace sextant::simulation

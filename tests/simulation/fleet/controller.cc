// See controller.h.
#include "tests/simulation/fleet/controller.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "agent/core/creation.h"
#include "agent/core/plan.h"
#include "agent/core/scheduler.h"
#include "common/base/database.h"
#include "tests/simulation/fleet/servers.h"

namespace sextant::fleet::model {
namespace {

// Makes each call at a time of its own. `done` follows if all have returned true.
void CallAll(World* world, const std::vector<std::function<bool()>>& calls,
             const std::function<void()>& done) {
  if (calls.empty()) return done();
  const auto left = std::make_shared<size_t>(calls.size());
  for (const std::function<bool()>& call : calls) {
    world->Later([=] {
      if (call() && --*left == 0) done();
    });
  }
}

// A controller's step after it has read a catalog. It does not wait for earlier steps.
class ControlStep {
 public:
  ControlStep(World* world, Host* host, SharedState state)
      : world_(world),
        host_(host),
        life_(world->loop.life(host->process)),
        state_(std::move(state)) {}

  void CarryOutPlan() const {
    if (!MayCreateCatalog(*state_)) return;
    const DatabaseRecord& own = *FindDatabase(state_->catalog(), kCatalogDatabase);
    if (host_->created_volume != own.volume()) {
      world_->checker.CatalogFounded(state_->catalog());
      return Create(own, state_->catalog(), [*this, volume = own.volume()] {
        if (Lives()) host_->created_volume = volume;
      });
    }
    const std::optional<PlacedServer> first = FirstWriter(own, state_->machines());
    if (first.has_value() && first->machine->name() == host_->name) Promote(*first->server);
  }

  void Decide() const {
    if (IsPlan(state_->stamp())) InitializeCatalog(world_, host_->side, state_->catalog());
    Commit([this](Catalog* catalog) { Schedule(state_->machines(), catalog); },
           [*this](const Catalog& committed) { CarryOut(committed); });
  }

 private:
  bool Lives() const { return world_->loop.life(host_->process) == life_; }

  void Commit(const std::function<void(Catalog*)>& change,
              const std::function<void(const Catalog&)>& then = nullptr) const {
    const auto apply = [&change](Catalog* catalog) {
      change(catalog);
      return absl::OkStatus();
    };
    UpdateCatalog(world_, host_->side, state_->stamp(), apply, [*this, then](const Catalog& now) {
      if (Lives() && IsNewer(now.stamp(), host_->gossip->catalog().stamp())) Learn(now);
      if (then != nullptr) then(now);
    });
  }

  void Learn(const Catalog& catalog) const {
    FleetState told;
    *told.mutable_stamp() = catalog.stamp();
    *told.mutable_catalog() = catalog;
    const Instant now = world_->loop.LocalNow(host_->process);
    host_->has_news |= host_->gossip->Merge(told, now).value_or(false);
  }

  void CarryOut(const Catalog& catalog) const {
    const Duties duties = DutiesOf(catalog, state_->machines());
    for (const ServerReport& node : duties.promote) Promote(node);
    for (const DatabaseRecord& database : duties.create) {
      Create(database, catalog, [*this, database] {
        Commit([&database](Catalog* next) { FinishCreation(database, next); });
      });
    }
    for (const VolumeId volume : duties.erase) Erase(volume, catalog);
  }

  void Promote(const ServerReport& server) const {
    world_->Later([*this, server] {
      Host* const host = world_->Reach(host_->side, server.listen());
      if (host == nullptr) return;
      const auto node = host->compute.find({VolumeId(server.volume()), server.name()});
      if (node != host->compute.end()) node->second.is_promoted = true;
    });
  }

  StorageNode* Reach(const ServerReport& node) const {
    if (!Lives()) world_->Meet("request of a dead controller");
    return world_->Loses() ? nullptr
                           : world_->ReachStorage(host_->side, node.listen(), node.name());
  }

  // As client/volume_creation.cc.
  void Create(const DatabaseRecord& database, const Catalog& catalog,
              const std::function<void()>& done) const {
    const auto answers = std::make_shared<compute::NodeAnswers>();
    std::map<std::string, const ServerReport*> founders;
    std::vector<std::function<bool()>> listings;
    for (const PlacedServer& node : StorageNodesOf(catalog, state_->machines())) {
      const std::string& name = node.server->name();
      if (std::ranges::count(database.founders(), name, &v1::Founder::node) == 0) continue;
      founders[name] = node.server;
      listings.emplace_back([*this, answers, node, volume = VolumeId(database.volume())] {
        const StorageNode* const there = Reach(*node.server);
        if (there != nullptr) (*answers)[there->name] = StatusOf(*world_, *there, volume);
        return true;
      });
    }
    CallAll(world_, listings, [*this, database, answers, founders, done] {
      const auto missing = SegmentsToCreate(database, *answers);
      if (absl::IsFailedPrecondition(missing.status())) world_->Meet("founding refused");
      if (!missing.ok()) return;
      std::vector<std::function<bool()>> creations;
      for (const compute::NodeCreateRequest& each : *missing) {
        creations.emplace_back([*this, node = founders.at(each.node), request = each.request] {
          StorageNode* const there = Reach(*node);
          return there != nullptr && CreateSegment(world_, there, request);
        });
      }
      CallAll(world_, creations, done);
    });
  }

  void Erase(VolumeId volume, const Catalog& catalog) const {
    std::vector<std::function<bool()>> deletions;
    for (const PlacedServer& node : StorageNodesOf(catalog, state_->machines())) {
      if (!node.is_serving()) continue;
      deletions.emplace_back([*this, node, volume] {
        StorageNode* const there = Reach(*node.server);
        if (there != nullptr) DeleteVolume(world_, there, volume);
        return there != nullptr;
      });
    }
    size_t recorded = 0;
    for (const MachineRecord& each : catalog.machines()) recorded += each.storage_nodes_size();
    CallAll(world_, deletions, [*this, volume, are_all = deletions.size() == recorded] {
      if (are_all) Commit([volume](Catalog* next) { FinishDrop(volume, next); });
    });
  }

  World* world_;
  Host* host_;
  uint32_t life_;
  SharedState state_;
};

}  // namespace

void Control(World* world, Host* host, const SharedState& state) {
  const DatabaseRecord* const own = FindDatabase(state->catalog(), kCatalogDatabase);
  if (own == nullptr) return;
  const ControlStep step(world, host, state);
  for (const PlacedServer& node : ComputeNodesOf(*own, state->machines())) {
    if (node.machine->name() != host->name || !node.is_open()) continue;
    const auto writer = host->compute.find({VolumeId(own->volume()), node.server->name()});
    if (writer != host->compute.end() && !writer->second.is_open) world->Meet("stale controller");
    return step.Decide();
  }
  step.CarryOutPlan();
}

}  // namespace sextant::fleet::model

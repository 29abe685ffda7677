// See commands.h.
#include "tests/simulation/fleet/commands.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "agent/core/adoption.h"
#include "agent/core/creation.h"
#include "agent/core/plan.h"
#include "agent/core/records.h"
#include "common/base/status.h"
#include "tests/simulation/fleet/agent.h"
#include "tests/simulation/fleet/servers.h"

namespace sextant::fleet::model {
namespace {

constexpr VolumeId kMainVolume{1};

// As client/founding.cc, which gives up at the first offer that fails.
void OfferToNext(World* world, int side, OfferRound round, const Reports& reports) {
  if (round.next() == nullptr) return;
  world->Later([=]() mutable {
    const Catalog plan = round.catalog();
    const MachineReport* const machine = FindNamed(reports, *round.next());
    Host* const host = ReachAgent(
        world, side,
        machine != nullptr ? machine->address() : FindMachine(plan, *round.next())->address());
    std::optional<Catalog> kept = host != nullptr ? AnswerOffer(world, host, plan) : std::nullopt;
    if (!kept.has_value() || world->Loses()) return world->Meet("founding interrupted");
    if (!IsSameCatalog(kept->stamp(), plan.stamp())) world->Meet("other plan met", host->name);
    if (round.Answered(*std::move(kept)).ok()) OfferToNext(world, side, round, reports);
  });
}

// Nothing if a storage node does not answer.
std::optional<std::vector<protocol::SegmentStatus>> AllSegments(World* world, int side,
                                                                const Reports& reports) {
  std::vector<protocol::SegmentStatus> segments;
  for (const MachineReport& machine : reports) {
    for (const ServerReport& server : machine.servers()) {
      if (server.kind() != ServerReport::STORAGE) continue;
      const StorageNode* const node = world->ReachStorage(side, server.listen(), server.name());
      if (node == nullptr) return std::nullopt;
      for (const auto& [id, copy] : node->copies) {
        std::ranges::move(StatusOf(*world, *node, id).segments, std::back_inserter(segments));
      }
    }
  }
  return segments;
}

std::map<VolumeId, std::string> NamesByStaticNodes(const Reports& reports) {
  std::map<VolumeId, std::string> names;
  for (const MachineReport& machine : reports) {
    for (const ServerReport& server : machine.servers()) {
      if (!server.is_static() || server.state() != ServerReport::SERVING) continue;
      names[VolumeId(server.volume())] = server.database();
    }
  }
  return names;
}

}  // namespace

void Commands::SetUpStaticCluster() {
  has_main_ = true;
  std::map<std::string, StorageNode*> nodes;
  std::vector<volume::Member> members;
  for (int i = 0; i < quorum::kMembers; ++i) {
    StorageNode& node = world_.hosts[i / 2].storage[i % 2];
    nodes[node.name] = &node;
    members.push_back({node.name, node.zone});
  }
  const volume::Membership membership = *compute::MembershipOf(members);
  for (const std::string name : {kMainDatabase, "shop", "stopped"}) {
    const VolumeId id = name == kMainDatabase ? kMainVolume : NewVolume();
    for (const auto& [node_name, node] : nodes) {
      CreateSegment(&world_, node,
                    {.descriptor = {id}, .membership = membership, .directory = node->directory});
    }
    for (uint64_t i = name == "stopped" ? 0 : world_.random.Between(1, 3); i > 0; --i) {
      // The scheduler gives its own nodes such names too.
      world_.AnyHost().compute[{id, Text(name, "-", i)}] = {.database = name, .is_static = true};
    }
  }
}

FleetState Commands::Survey(int side) {
  const Instant now = world_.loop.now();
  MachineGossip gossip(FleetState(), now);
  const size_t first = world_.random.Below(world_.hosts.size());
  for (size_t i = 0; i < world_.hosts.size(); ++i) {
    Host* const host =
        ReachAgent(&world_, side, world_.hosts[(first + i) % world_.hosts.size()].ip);
    if (host == nullptr || world_.Loses()) continue;
    FleetState own;
    *own.mutable_stamp() = gossip.catalog().stamp();
    if (const auto answer = AnswerExchange(&world_, host, own)) {
      gossip.Merge(*answer, now).IgnoreError();
    }
  }
  return gossip.State(now);
}

void Commands::Found(int side, bool renews) {
  const FleetState state = Survey(side);
  const auto plan = PlanToOffer(state.catalog(), state.machines(), renews, &world_.random);
  if (!plan.ok() || !IsPlan(plan->stamp())) return;
  world_.Meet("plan offered", Text("of generation ", plan->stamp().generation()));
  // An agent that does not answer keeps the survey waiting.
  world_.After(world_.UpTo(2), [this, side, plan = *plan, reports = state.machines()] {
    OfferToNext(&world_, side, OfferRound(plan), reports);
  });
}

void Commands::Recover(int side) {
  const CatalogStamp stamp = Survey(side).stamp();
  bool works = false;
  UpdateCatalog(&world_, side, stamp, [&works](Catalog*) {
    works = true;
    return absl::OkStatus();
  });
  if (stamp.cluster() != 0 && (IsPlan(stamp) || !works)) Found(side, /*renews=*/true);
}

void Commands::CreateDatabase(int side) {
  const FleetState state = Survey(side);
  UpdateCatalog(&world_, side, state.stamp(), [&](Catalog* catalog) -> absl::Status {
    NewDatabase wanted{.name = Text("db", world_.random.Below(3)),
                       .volume = NewVolume(),
                       .readers = static_cast<uint32_t>(world_.random.Below(4)),
                       .protection_groups = static_cast<uint32_t>(world_.random.Between(1, 2))};
    if (!std::exchange(has_main_, true)) wanted = {.name = kMainDatabase, .volume = kMainVolume};
    ASSIGN_OR_RETURN(DatabaseRecord database, PlaceDatabase(wanted, *catalog, state.machines()));
    return AddDatabase(std::move(database), catalog);
  });
}

void Commands::DropDatabase(int side, VolumeId volume) {
  UpdateCatalog(&world_, side, Survey(side).stamp(), [&](Catalog* catalog) {
    world_.checker.DropRequested(volume);
    return BeginDrop(volume, catalog);
  });
}

void Commands::Scale(int side, const std::string& database) {
  if (database == kCatalogDatabase) return;
  UpdateCatalog(&world_, side, Survey(side).stamp(), [&](Catalog* catalog) {
    return SetReaders(database, static_cast<uint32_t>(world_.random.Below(5)), catalog);
  });
}

// The writer's part of a removal. Returns whether the machine has no member left.
bool Commands::MoveSegments(int side, VolumeId volume, const std::string& machine) {
  if (!HasWriter(world_, side, volume)) return false;
  Volume& moved = world_.volumes.at(volume);
  for (volume::Member& member : moved.membership.members) {
    if (!member.node.starts_with(machine + "-")) continue;
    StorageNode* successor = nullptr;
    for (Host& host : world_.hosts) {
      if (host.zone != member.zone || host.name == machine || !host.has_power) continue;
      for (StorageNode& node : host.storage) {
        if (!moved.membership.SlotOf(node.name).has_value()) successor = &node;
      }
    }
    if (successor == nullptr) return false;
    member.node = successor->name;
    Copy& copy = successor->copies[volume];
    copy.epoch = moved.last_epoch;
    for (uint32_t pg = 0; pg < moved.descriptor.geometry.pg_count; ++pg) copy.groups.emplace(pg);
  }
  return true;
}

void Commands::Remove(int side, const std::string& machine) {
  UpdateCatalog(&world_, side, Survey(side).stamp(), [&](Catalog* catalog) -> absl::Status {
    RETURN_IF_ERROR(RemoveMachine(machine, catalog));
    for (const DatabaseRecord& database : catalog->databases()) {
      if (HasVolume(database) && !MoveSegments(side, VolumeId(database.volume()), machine)) {
        return absl::UnavailableError("segments are left");
      }
    }
    return absl::OkStatus();
  });
}

void Commands::Adopt(int side, bool names_all) {
  const FleetState state = Survey(side);
  const auto segments = AllSegments(&world_, side, state.machines());
  if (!segments.has_value()) return;
  std::map<VolumeId, std::string> names = NamesByStaticNodes(state.machines());
  for (const protocol::SegmentStatus& segment : *segments) {
    const VolumeId id = segment.segment.volume;
    if (names_all) names.try_emplace(id, "found-" + FormatVolumeId(id));
  }
  const auto records = RecordsOfVolumes(*segments, names, state.catalog(), state.machines());
  if (!records.ok()) return world_.Meet("adoption refused", records.status().ToString());
  world_.checker.Adopted(*segments, state.catalog(), *records);
  if (records->empty()) return;
  const auto record = [&records](Catalog* catalog) -> absl::Status {
    for (const DatabaseRecord& database : *records) RETURN_IF_ERROR(AddDatabase(database, catalog));
    return absl::OkStatus();
  };
  UpdateCatalog(&world_, side, state.stamp(), record,
                [this](const Catalog&) { world_.Meet("volumes adopted"); });
}

}  // namespace sextant::fleet::model

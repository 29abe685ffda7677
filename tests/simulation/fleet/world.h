// World: the machines of one simulated run, the network between them, and its time and chance.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "agent/core/gossip.h"
#include "common/base/prng.h"
#include "common/base/text.h"
#include "common/fleet/fleet_file.h"
#include "common/volume/descriptor.h"
#include "tests/simulation/engine/event_loop.h"
#include "tests/simulation/fleet/checker.h"

namespace sextant::fleet::model {

// The segments that one storage node has of one volume.
struct Copy {
  std::set<PgId> groups;
  VolumeEpoch epoch;
};

struct StorageNode {
  std::string name;
  std::string zone;
  DirectoryId directory;
  std::map<VolumeId, Copy> copies;
  std::set<VolumeId> dropped;  // it refuses to create these again
};

struct ComputeNode {
  std::string database;
  Instant started_at;
  bool is_static = false;  // it was there before the agent
  bool is_promoted = false, is_serving = false, is_open = false;
  VolumeEpoch epoch;  // 0: it is a reader
};

// What all segments of a volume agree on.
struct Volume {
  volume::Descriptor descriptor;
  volume::Membership membership;
  VolumeEpoch last_epoch;
  Instant writer_seen_at;
};

struct Host {
  std::string name;
  std::string zone;
  std::string ip;
  int side = 0;  // of a partition
  bool has_power = false;
  std::vector<StorageNode> storage;
  std::map<NodeKey, ComputeNode> compute;  // they outlive the agent

  // The agent's folder.
  uint64_t folder = 0;
  bool is_clone = false;  // another host has the same folder, and its history in the checker
  FleetState saved;
  std::vector<FleetState> backups;  // of `saved`, one for each version of its stored catalog
  FleetFile fleet_file;

  // The agent.
  simulation::ProcessId process;
  std::optional<MachineGossip> gossip;  // absent: it does not run
  bool has_news = false;
  uint64_t created_volume = 0;
  bool was_refused = false;  // it has ended because its machine was removed
};

// How often the runs have met each situation.
using Situations = std::map<std::string, int>;

class World {
 public:
  // 9 to 18 storage nodes on machines without power.
  World(uint64_t seed, Situations* met);

  Host* AddHost(const std::string& name, const std::string& zone);
  std::string NewAddress() { return Text("10.0.0.", ++addresses_); }
  void WipeFolder(Host* host);
  void WipeDirectory(StorageNode* node);
  Host& AnyHost() { return hosts[random.Below(hosts.size())]; }
  absl::Duration UpTo(int seconds) { return absl::Milliseconds(random.Below(seconds * 1000 + 1)); }

  // The machine that answers at HOST:PORT on that side of a partition; null if there is none.
  Host* Reach(int side, std::string_view address);
  StorageNode* ReachStorage(int side, std::string_view address, const std::string& name);
  bool Loses() { return loss != 0 && random.OneIn(loss); }
  // A message, which may be lost or late.
  void Send(simulation::Task arrive);
  // The next step of a command or a controller, which may be paused for long.
  void Later(simulation::Task step);
  void After(absl::Duration delay, simulation::Task task);
  void RunFor(absl::Duration time) { loop.RunUntil(loop.now() + time); }

  // With SEXTANT_SEED, these are printed too.
  void Meet(const std::string& situation, const std::string& detail = "");

  simulation::EventLoop loop;
  Prng random;
  Checker checker{&loop};
  std::deque<Host> hosts;
  std::vector<size_t> joined = {0, 1, 2};  // --join has the names of these hosts.
  std::map<VolumeId, Volume> volumes;
  std::map<VolumeId, Catalog> catalogs;  // as they are committed
  bool has_faults = true;
  Instant catalog_down_until;
  uint64_t loss = 0;      // one message in so many; 0: none
  uint64_t lateness = 0;  // likewise
  bool has_twin = false;  // two machines have one name

 private:
  Situations& met_;
  const int nodes_per_host_;
  int addresses_ = 0;
};

}  // namespace sextant::fleet::model

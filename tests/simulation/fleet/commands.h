// Models of the operator's commands. Each runs on one side of a partition and may be interrupted.
#pragma once

#include <string>

#include "common/base/database.h"
#include "tests/simulation/fleet/world.h"

namespace sextant::fleet::model {

class Commands {
 public:
  explicit Commands(World* world) : world_(*world) {}

  // Before any agent starts: main and other databases, with compute nodes that have static lists.
  void SetUpStaticCluster();

  // What a command learns from the agents that it reaches.
  FleetState Survey(int side);

  void Init(int side) { Found(side, /*renews=*/false); }
  void Recover(int side);
  // Main if there has never been one.
  void CreateDatabase(int side);
  void DropDatabase(int side, VolumeId volume);
  void Scale(int side, const std::string& database);
  void Remove(int side, const std::string& machine);
  // `names_all`: it has --volume for each volume that no static node serves.
  void Adopt(int side, bool names_all);

 private:
  void Found(int side, bool renews);
  bool MoveSegments(int side, VolumeId volume, const std::string& machine);
  VolumeId NewVolume() { return NamedVolume(static_cast<uint32_t>(world_.random.Next())); }

  World& world_;
  bool has_main_ = false;
};

}  // namespace sextant::fleet::model

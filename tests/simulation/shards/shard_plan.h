// ShardPlan: what kind of run with shards it will be. It is drawn once from the seed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/time/time.h"
#include "common/base/prng.h"
#include "common/volume/geometry.h"
#include "tests/simulation/compute/compute_plan.h"
#include "tests/simulation/sql/sql_door.h"
#include "tests/simulation/storage/storage_host.h"

namespace sextant::simulation {

// What can happen when a writer receives a request, or sends its answer.
enum class Strike {
  kLate,
  kLost,
  kReset,  // of the connection, at once or a moment later
  kWriterKilled,
  kWriterPaused,
  kWriterCutOff,  // from its storage nodes only
  kCallerKilled,
  kCallerPaused,
  kPowerLost,  // at a storage node of that writer
};

// One in so many messages.
struct StrikeChances {
  uint64_t decision = 0;
  uint64_t step = 0;  // of a commit
  uint64_t other = 0;
};

struct ShardPlan {
  volume::Geometry geometry;
  LinkPlan link;
  DiskPlan disk;
  StoragePlan storage;
  ComputePlan compute;
  SqlPlan sql;
  absl::Duration patience;  // of a prepared shard

  // --- the load
  size_t first_shards = 2;
  size_t most_volumes = 2;  // splits stop when so many were made
  int64_t keys = 0;
  int clients = 0;            // of each router
  uint64_t transactions = 0;  // the faults end when so many have begun
  absl::Duration think;

  // --- the faults
  std::vector<Strike> strikes;  // each entry is as likely as any other
  StrikeChances of_clients;     // also of writers that ask a home
  StrikeChances of_commands;
};

ShardPlan DrawShardPlan(Prng* rng);

}  // namespace sextant::simulation

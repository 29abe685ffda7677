// Plan: what kind of day it will be. Drawn once from the seed, then only obeyed.
//
// Each class of fault is on or off, and its rate is drawn over orders of magnitude, so that days
// differ in kind and not only in detail. The fault budget: at most AZ+1, three, members of a
// protection group are damaged at a time (one of them or two lost for good, so that a write quorum
// remains); one day in twenty goes beyond, up to the last disk but one.
#pragma once

#include <array>
#include <optional>

#include "common/base/prng.h"
#include "common/volume/geometry.h"
#include "tests/simulation/clients/clients.h"
#include "tests/simulation/compute/compute_host.h"
#include "tests/simulation/disk/sim_disk.h"
#include "tests/simulation/edge/edge_site.h"
#include "tests/simulation/network/network.h"
#include "tests/simulation/network/streams.h"
#include "tests/simulation/placement/fleet_plan.h"
#include "tests/simulation/records/record_plan.h"
#include "tests/simulation/storage/storage_host.h"

namespace sextant::simulation {

// Mean times between strikes; zero is never.
struct FaultRates {
  absl::Duration node_kill, node_pause, writer_kill, writer_pause, rival, partition, reset;
  absl::Duration reader_kill, reader_pause, promotion;
  absl::Duration silence, disk_hang;  // of one stream until it is ended; of one disk for a while
  absl::Duration mirror_kill, mirror_pause;
  absl::Duration late_mirror;            // one misses a growth, and then a disk is lost
  absl::Duration injury;                 // damage at rest
  absl::Duration disk_loss;              // total
  absl::Duration change;                 // wishes about members
  absl::Duration ends;                   // of logs, lost where nobody else is there who has them
  uint64_t power_one_in = 2;             // of node kills
  uint64_t all_nodes_one_in = 0;         // of node kills: every node at once
  uint64_t kill_in_recovery_one_in = 0;  // of claimants
  bool kills_while_truncating = false;   // those, and in no other phase
  absl::Duration node_down_high = absl::Milliseconds(300);
  absl::Duration pause_high = absl::Milliseconds(400);
  absl::Duration partition_high = absl::Milliseconds(400);
};

// What is asked for.
struct RegionChoice {
  bool is_on = false;            // some days have two regions
  bool is_daily = false;         // all days have
  bool changes_members = false;  // the second one has spares, and replaces members
  bool copies_pages =
      false;               // the log of the first one is collected, so the second one copies pages
  bool is_forced = false;  // three regions, with forced promotions (fencing/)
};

// A second region, on some days.
struct RegionPlan {
  bool is_on = false;
  absl::Duration distance;   // one way
  absl::Duration pause;      // of its mirror, after a failure
  bool is_promoted = false;  // in the evening, as planned
  // With --changed-regions: the time after which its mirror replaces a member by itself, and the
  // mean time between requests. Zero: its members never change.
  absl::Duration replace_after = {}, change = {};
  bool changes_members() const { return replace_after > absl::ZeroDuration(); }
};

// A message between two zones takes the delays of both, in addition to that of its link.
struct ZonePlan {
  static constexpr size_t kWithoutStorage = quorum::kZones;

  std::array<absl::Duration, kWithoutStorage + 1> delays = {};
  std::array<size_t, kComputes> of_computes = {};
};

// A fault that the volume must tolerate for any time.
enum class LastingFault {
  kDiskFilled,
  kZoneDown,
  kZoneCutOff,     // Only clients reach the writer's zone.
  kStorageCutOff,  // The other compute nodes reach the writer too.
};
inline bool HasSmallDisks(LastingFault fault) {
  return fault == LastingFault::kDiskFilled || fault == LastingFault::kZoneDown;
}

struct Plan {
  volume::Geometry geometry;
  bool is_beyond_budget = false;
  bool is_founding_faulty = false;
  bool drills_stalls = false;
  std::optional<LastingFault> lasting_fault;
  int max_injured = 3;  // members of a protection group at a time
  int max_lost = 2;     // of them with a lost disk
  absl::Duration day;
  LinkPlan link;
  ZonePlan zones;
  StreamPlan stream;
  DiskPlan disk;
  int limping_node = -1;
  StoragePlan storage;
  ComputePlan compute;
  ClientPlan clients;
  SqlPlan sql;
  RegionPlan region;
  EdgePlan edge;
  FleetPlan fleet;
  RecordPlan records;
  FaultRates faults;
};

Plan DrawPlan(Prng* rng, const RegionChoice& regions, bool has_many_groups = false,
              bool has_fleet = false);
// Changes a plan so that, in most runs, zones are apart and small batches overlap.
void DrawDistantZones(Prng own, Plan* plan);
// Changes a plan so that readers watch the writer, with timeouts in the product's proportions.
void PlanStallDrill(Plan* plan);
// Changes a plan so that its only faults are lost ends of logs, in half of the runs beyond the
// budget.
void DrawDamagedEnds(Prng own, Plan* plan);
// These two change a plan so that a situation is frequent which is rare in a drawn one.
void DrawRebuilds(Prng own, Plan* plan);
void DrawRivals(Prng own, Plan* plan);
// Changes a plan so that the volume is raw, and has record logs in place of SQL.
void DrawRecords(Prng own, Plan* plan);
// Changes a plan so that this is its only fault, with the product's time limits and a steady load.
void DrawLastingFault(Prng own, LastingFault fault, Plan* plan);

}  // namespace sextant::simulation

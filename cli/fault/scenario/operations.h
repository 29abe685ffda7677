// The plans of the scenarios `everything` and `shards`: a deployment, and operator actions and
// faults in a random order. Core.
//
// A feature joins the scenario with an Operation, a row in the table of operations.cc that says
// when it is possible, and a case in cli/fault/operations/player.cc that performs it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace sextant::fault {

inline constexpr char kEverything[] = "everything";
inline constexpr char kEverythingShows[] =
    "Backups, regions, repairs, upgrades, users and faults, in a random order.";
inline constexpr char kShards[] = "shards";
inline constexpr char kShardsShows[] =
    "Commits across shards stay whole through killed writers, routers, a zone and a split.";

enum class Operation {
  kStartArchive,
  kStopArchive,
  kUnmountTarget,
  kMountTarget,
  kDamageTarget,  // it is emptied, or loses a chunk of log
  kRestore,
  kBackUp,  // a single backup, and an export
  kCopyFolder,
  kKillLeader,  // the writer or a mirror
  kRestartAll,
  kKillZone,
  kStartZone,
  kLoseDisk,
  kReplaceSegment,
  kRepair,  // of a volume that has lost a zone and one more node
  kUpgrade,
  kPromoteRegion,
  kForceRegion,  // the primary is lost, and rejoins later
  kChangeUsers,
  kGrow,
  kVacuum,
  kKillReader,  // which is a router
  kSplit,
};
std::string_view NameOf(Operation operation);

enum class Protection { kNone, kUsers, kTls };

struct OperationsPlan {
  struct Action {
    Operation operation = Operation::kRestore;
    uint64_t seed = 0;  // for its own choices: which node, which point in time
  };

  bool has_regions = false;
  int shards = 1;  // at first
  Protection protection = Protection::kNone;
  bool encrypts_archive = false;
  uint64_t segment_bytes = 0;
  std::vector<Action> actions;

  bool has_shards() const { return shards > 1; }
};

// Every operation that the deployment allows occurs at least once. At the end no zone is down, and
// the archive, which shards do not have, is on and its target mounted.
OperationsPlan DrawOperations(uint64_t seed, bool may_have_shards = true);
// Only faults, and a split.
OperationsPlan DrawShardFaults(uint64_t seed);

// "two regions, TLS, segments of 256 MiB"
std::string DescribeDeployment(const OperationsPlan& plan);

}  // namespace sextant::fault

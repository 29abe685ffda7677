// The plan of the scenario `everything`: a deployment, and operator actions and faults in a random
// order. Core.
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
};
std::string_view NameOf(Operation operation);

enum class Protection { kNone, kUsers, kTls };

struct OperationsPlan {
  struct Action {
    Operation operation = Operation::kRestore;
    uint64_t seed = 0;  // for its own choices: which node, which point in time
  };

  bool has_regions = false;
  Protection protection = Protection::kNone;
  bool encrypts_archive = false;
  uint64_t segment_bytes = 0;
  std::vector<Action> actions;
};

// Every operation that the deployment allows occurs at least once. At the end no zone is down, and
// the archive is on and its target mounted.
OperationsPlan DrawOperations(uint64_t seed);

// "two regions, TLS, segments of 256 MiB"
std::string DescribeDeployment(const OperationsPlan& plan);

}  // namespace sextant::fault

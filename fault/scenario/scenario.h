// Scenario: a bad day for a cluster, what it shows, and its plan drawn from a seed. Core.
//
// A plan is a list of steps: at an offset, one fault on some nodes, mended after a time. The runner
// (fault/run) carries them out in order; what a step took and when goes into its journal.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "common/base/prng.h"

namespace sextant::fault {

enum class Fault {
  kKill,       // SIGKILL; mended by a start
  kRestart,    // SIGTERM and a start, each awaited, one node after the other; mends itself
  kPause,      // SIGSTOP; mended by SIGCONT
  kTakeOver,   // pauses the writer, another one takes over; mended by waking the old one
  kPromote,    // SIGKILL, and that of `others` is promoted which holds most; mended by a start
  kSucceed,    // harms nobody: waits until one of `targets` has taken the writer's place by itself
  kPartition,  // nothing passes between `targets` and `others`, nobody is told
  kPartitionOneWay,  // nothing of what `targets` send to `others` arrives
  kCutLinks,         // their connections are reset, and new ones as soon as they are made
  kSlowLinks,        // each message between them is `delay` late
  kFillDisk,         // `left` is free, less than nodes keep in reserve; mended by giving it back
  kDiskDies,         // every write and sync fails with EIO: the process must end by itself
  kPowerLoss,        // processes killed, what was not synced is gone; mended by power and a start
  kFlipBits,         // killed, bits of its files flipped, started; mends itself
  kDamageTables,     // killed, tables of it damaged in every way, started; mends itself
  kSlowDisk,         // killed and started with `failpoint`, which delays; mended by a start without
  kFailpoint,  // killed and started with `failpoint`, which ends it; mended by a start without
  // The server goes on running (fault/cluster/preloaded_faults.h).
  kSilenceChannels,  // its open channels lose all that arrives, new ones work; mended by a reset
  kHangDisk,         // its syncs do not return
  kStopThread,       // one of its threads with the name `thread` stops
  kStepClock,        // its wall clock is `delay` ahead
  // Of regions, whose names are `targets`. Links can be harmed between regions, too.
  kMoveWriting,   // the region that writes hands over to this one
  kForceWriting,  // the one that writes is lost, and this one is promoted without it
  kFillAnew,      // killed, its storage nodes lose their data, started; mends itself
  kSetRoute,      // the edge's users read from these, in this order
};
std::string_view NameOf(Fault fault);  // "power loss"
// Whether the status has to show the targets as faulty, and their watchdogs end them after a while.
inline bool MakesStuck(Fault fault) {
  return fault == Fault::kHangDisk || fault == Fault::kStopThread;
}

// The thread that reads batches in a storage node, and acknowledgements in a writer.
inline constexpr char kChannelThread[] = "channel-loop";

struct Step {
  absl::Duration at;  // since the faults of the round began
  Fault fault = Fault::kKill;
  std::vector<std::string> targets;
  std::vector<std::string> others;  // of links: whom they cannot reach; of kPromote: who may lead
  absl::Duration lasting;           // then it is mended
  std::string failpoint;            // common/failpoint
  absl::Duration delay;             // of kSlowLinks and kStepClock
  uint64_t left = 0;                // bytes, of kFillDisk
  uint64_t seed = 0;                // of what the runner draws itself: which bits
  std::string thread;               // of kStopThread
};
using Plan = std::vector<Step>;

// Beside regions: in front of them, and with its routes. Links can be harmed there, too.
inline constexpr char kEdge[] = "edge";
inline constexpr char kEtcd[] = "etcd";

// The nodes that a plan may name.
struct Topology {
  struct Zone {
    std::string name;
    std::vector<std::string> nodes;
  };
  std::vector<Zone> zones;
  std::string writer;                // or source, that leads when the round begins
  std::vector<std::string> readers;  // or replicas: compute nodes that may be promoted
  // Of several regions, the one that writes has the above, and all names begin so: "eu/az1-a".
  std::string region;
  std::vector<Topology> others;  // that keep its log; their writers are the mirrors

  std::vector<std::string> StorageNodes() const;
  std::vector<std::string> AllBut(const std::vector<std::string>& nodes) const;
};

// What a scenario needs of the cluster, beyond processes.
struct Needs {
  bool links = false;       // every link through a relay (local-cluster)
  bool disks = false;       // a file system for each node that keeps data, which takes root
  bool standby = false;     // a second compute node that may take over
  int readers = 0;          // compute nodes that read, while clients read from them
  bool promotes = false;    // one of them: clients look for the writer among all compute nodes
  bool fails_over = false;  // they take the writer's place by themselves; else only when told to
  bool regions = false;     // a second region, which reads; clients go to both
  bool edge = false;        // two edges in front of them, which clients go to instead
  bool reads_near = false;  // only one edge, which has --reads-from nearest
  bool preload = false;     // the library with which servers fail halfway
  bool caches = false;      // the disks have a volatile write cache, which takes FUSE
  uint64_t small_disk_bytes = 0;  // If set, each fault lasts until more than this is written.
  // Not 0: the traditional path instead, a source and so many replicas, and no storage nodes.
  int replicas = 0;
  int semi_sync_acks = 0;  // replicas that a commit there waits for
  bool is_binlog() const { return replicas > 0; }
};

// What must hold while the faults last; that nothing is lost and all returns holds for every one.
// No scenario chooses whether commits must succeed: see CanCommit.
struct Promises {
  bool reads_go_on = false;
  bool commits_wait = false;  // none is answered between a fault and its mending
  // Each fault lasts until commits and reads succeed, or the status and an alert name the cause.
  bool ends_or_shows = false;
  bool writer_stays = false;        // no other node takes its place
  bool all_clients_commit = false;  // by the rule of history/client_pauses.h
};

struct Scenario {
  std::string name;
  std::string shows;  // one line for people
  // The steps of one round, within `span`.
  Plan (*plan)(const Topology& topology, absl::Duration span, Prng* prng) = nullptr;
  Needs needs;
  Promises promises;
  std::vector<std::string> storage_flags;  // what its storage nodes are started with
  std::vector<std::string> compute_flags;  // what its compute nodes are started with
};

const std::vector<Scenario>& Scenarios();
// nullptr: there is none of that name.
const Scenario* FindScenario(std::string_view name);

// Whether commits must succeed after the first `played` moments of `plan`: a writer, or a node that
// may take over, reaches a write quorum of healthy copies.
bool CanCommit(const Needs& needs, const Topology& topology, const Plan& plan, size_t played);

// Moments at which something begins to happen or ends, in order; what the runner walks through.
struct Moment {
  absl::Duration at;
  size_t step = 0;
  bool is_mend = false;
};
std::vector<Moment> MomentsOf(const Plan& plan);

}  // namespace sextant::fault

// Failover is a state machine: when a reader takes the writer's place by itself. Core.
//
// Nobody votes and nobody supervises: each reader decides for itself, by what it is told. Now and
// then it asks the storage nodes how long ago they heard from a writer. It claims the place when
//   1. a read quorum of the guard group has heard from none for `after`, so that no writer has a
//      write quorum, and a write quorum answers with nothing stuck, so that a new one would have
//      it;
//   2. a compute node that leads, or is about to, has had more time. It has no veto, because it may
//      be wrong about itself. If it names a blocked group, this reader must reach that group;
//   3. its turn has come: those that answer and come before it (by priority, then the newest VDL,
//      then the name) have let a little more time go by.
// A writer that this reader alone cannot reach is therefore left alone, as is one that the storage
// nodes did not hear because all of them slept: the question before must have found it silent, too.
//
// Nothing here is needed for safety. Epochs and quorums see to that: a claim at the wrong time, or
// two at once, cost clients a moment and no data.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/base/instant.h"
#include "common/log/lsn.h"
#include "common/protocol/storage_messages.h"

namespace sextant::compute {

// What another compute node says of itself.
struct ComputeNodeWord {
  enum class Standing {
    kSilent,    // it did not answer, or is of no account: fenced, or stuck
    kLeads,     // an open writer that believes that it can commit
    kBlocked,   // an open writer that lacks the write quorum of a group
    kReplaced,  // its region was replaced, so no other node there could do more
    kOpens,     // about to lead
    kFollows,   // a reader
    kLate,      // it is there, but did not answer in time
  };
  Standing standing = Standing::kSilent;
  std::string node = {};
  std::set<std::string> blocked_group = {};  // the nodes of that group
  // Of a reader:
  bool may_lead = false;
  int priority = 0;
  Lsn vdl = {};
};

class Failover {
 public:
  struct Options {
    std::string node;
    int priority = 1;  // the lowest goes first
    absl::Duration after = absl::Seconds(2);
    std::vector<std::string> storage_nodes;  // all that may hold segments
    size_t compute_nodes = 0;                // others that are asked
    // Times that it claimed the place in a row and could not open: each doubles the waiting.
    int failed_claims = 0;
    // If set, other volumes are ignored. Its creator is no compute node, so it may be opened first.
    VolumeId pinned = {};
    // The pinned volume can be copied from another region, so the place is claimed without it too.
    bool may_copy = false;
    // Of the storage nodes, those that are said to have segments. If there are any, only the
    // members of the guard group are asked while they answer; then the holders, and then all.
    std::set<std::string> holders = {};
  };
  explicit Failover(Options options);

  struct Duties {
    std::vector<std::string> storage_nodes;  // StorageAnswered by each, or an error in its place
    bool asks_compute_nodes = false;         // ComputeNodeAnswered, as often as there are others
    bool claims = false;                     // this node opens the volume; the last duty
  };
  Duties TakeDuties();

  // Replaces these options. False: not now, because questions are under way.
  bool SetNodes(const std::vector<std::string>& storage_nodes, size_t compute_nodes, bool may_copy,
                std::set<std::string> holders = {});

  // `vdl`: that this reader shows.
  void Tick(Instant now, Lsn vdl);
  void StorageAnswered(const std::string& node, const absl::StatusOr<protocol::NodeStatus>& reply,
                       Instant now);
  void ComputeNodeAnswered(const ComputeNodeWord& word, Instant now);

  // For a question to another node. The machine keeps this limit itself too.
  static absl::Duration PollTimeout(const Options& options) { return options.after / 4; }
  // Tick has nothing to do before then, unless an answer comes.
  Instant sleeps_until() const { return phase_ == Phase::kWaits ? next_at_ : Instant(); }
  // Why this node could not lead, for people; empty: it could.
  const std::string& obstacle() const { return obstacle_; }
  // The obstacle is that storage nodes answer, and none holds the pinned volume.
  bool lacks_volume() const { return lacks_volume_; }

 private:
  enum class Phase { kWaits, kAsksStorage, kAsksComputeNodes, kClaims };
  struct Word {
    bool is_asked = false;  // a question is under way
    bool is_there = false;  // it answered since the questions began
    bool is_stuck = false;
    std::optional<Instant> worked_at;               // it last answered with nothing stuck
    std::vector<protocol::SegmentStatus> segments;  // of the guard group
  };
  struct Picture;  // of the guard group, by what was answered

  bool IsToAsk(const std::string& node) const;
  Picture Look() const;
  void NoteMembers(const Picture& picture);
  // How long no writer was heard, or why that is not known.
  absl::StatusOr<absl::Duration> SilenceIn(const Picture& picture, Instant now);
  void Weigh(Instant now, bool is_over);
  void Decide(Instant now);
  bool MayReplace(const ComputeNodeWord& writer, Instant now);
  void NoteObstacle(bool exists, Instant now);
  bool MayBeOpening(const ComputeNodeWord& other, uint32_t pg_count) const;
  bool GoesBefore(const ComputeNodeWord& other) const;
  void WaitFor(absl::Duration silence, Instant now);

  Options options_;
  Phase phase_ = Phase::kWaits;
  std::map<std::string, Word> storage_;
  std::set<std::string> members_;        // of the guard group, as last heard
  std::set<std::string> blocked_group_;  // that a writer has named; its nodes are asked too
  // Rounds in a row that found no write quorum. At first no members are known, as after one.
  uint64_t misses_ = 1;
  std::vector<ComputeNodeWord> compute_nodes_;  // that have answered
  Lsn vdl_;
  Instant next_at_, asked_at_;
  absl::Duration silence_;    // that a read quorum tells of
  Instant silent_at_;         // when it told so
  bool was_silent_ = false;   // the time before
  bool saw_opening_ = false;  // a node was about to lead, and no writer was heard since
  bool lacks_volume_ = false;
  std::optional<Instant> empty_since_;  // of storage nodes that the volume is to be copied to
  std::optional<Instant> obstacle_since_;
  // When no writer could have worked, at the latest. Nothing is known of the time before the start.
  std::optional<Instant> obstructed_at_;
  // Since when this node would claim the place if nobody went before it.
  std::optional<Instant> turn_began_;
  std::string obstacle_ = "it has not heard of the storage nodes yet";
  Duties duties_;
};

}  // namespace sextant::compute

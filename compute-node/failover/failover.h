// Failover is the state machine that decides when a reader takes over from the writer. Core.
//
// There is no election. Each reader polls the storage nodes, which tell how long they have heard
// nothing from a writer. Once that silence is long enough, the reader polls the other compute nodes
// too, waits for its turn, and *claims* the role: it opens the volume with a higher epoch, which
// fences the old writer. failover.cc explains the rules.
//
// Nothing here is needed for safety, because the epoch lets only one writer commit. A claim at the
// wrong time, or two at once, interrupt the clients briefly and lose no data.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/base/instant.h"
#include "common/log/lsn.h"
#include "compute-node/failover/storage_view.h"

namespace sextant::compute {

// The status that another compute node reports.
struct ComputeNodeWord {
  enum class Standing {
    kSilent,    // it is unreachable, fenced or stuck
    kLeads,     // an open writer that believes that it can commit
    kBlocked,   // an open writer that lacks the write quorum of a group
    kReplaced,  // its region was replaced, so no other node there could do more
    kOpens,     // it is opening the volume, to become the writer
    kFollows,   // a reader
    kLate,      // it has not answered in time, and may still run
  };
  Standing standing = Standing::kSilent;
  std::string node = {};
  // Only a reader sets these.
  bool may_lead = false;
  int priority = 0;
  Lsn vdl = {};
};

class Failover {
 public:
  struct Options {
    std::string node;
    int priority = 1;  // the lowest goes first
    // The writer is replaced after this silence. The comments call it T.
    absl::Duration after = absl::Seconds(2);
    std::vector<std::string> storage_nodes;  // all that may hold segments
    size_t compute_nodes = 0;                // the number of the other compute nodes
    bool has_lost_role = false;              // This node had taken over, and is a reader again.
    bool has_opened = false;  // It had opened the volume then, and not just lost to a rival.
    uint64_t least_room = 0;  // A member with less free space counts as full.
    // If set, other volumes are ignored. Its creator is no compute node, so it may be opened first.
    VolumeId pinned = {};
    // The pinned volume can be copied from another region, so its absence prevents no claim.
    bool may_copy = false;
    // The storage nodes that are listed as having segments. If it is empty, every poll goes to all
    // storage nodes. Otherwise IsToAsk chooses.
    std::set<std::string> holders = {};
  };
  explicit Failover(Options options);

  // The actions that the driver must perform.
  struct Duties {
    std::vector<std::string> storage_nodes;  // It polls these, and calls StorageAnswered for each.
    bool asks_all_groups = false;            // Otherwise group 0 is enough.
    std::vector<size_t> compute_nodes;       // It polls these, and calls ComputeNodeAnswered.
    bool claims = false;                     // It opens the volume. No action follows.
  };
  Duties TakeDuties();

  // Replaces these options.
  void SetNodes(const std::vector<std::string>& storage_nodes, size_t compute_nodes, bool may_copy,
                std::set<std::string> holders = {});

  // `vdl` is the newest durable LSN that this reader has reached.
  void Tick(Instant now, Lsn vdl);
  void StorageAnswered(const std::string& node, absl::StatusOr<protocol::NodeStatus> reply,
                       Instant now);
  void ComputeNodeAnswered(size_t node, const ComputeNodeWord& word, Instant now);

  // A writer counts a member that answers within this time, so a reader does too. Tick ends an
  // older poll even if the driver never reports its end.
  static constexpr absl::Duration kPollTimeout = absl::Seconds(3);
  // Tick has nothing to do before then.
  Instant sleeps_until() const;
  // Whether the polls include this storage node.
  bool IsToAsk(const std::string& node) const;
  // The highest epoch that a storage node has shown.
  VolumeEpoch epoch() const { return view_.epoch; }
  // Tells an operator why this node could not take over. It is empty if the node could.
  const std::string& obstacle() const { return obstacle_; }
  // The obstacle is that storage nodes answer, and none holds the pinned volume.
  bool lacks_volume() const { return lacks_volume_; }

 private:
  // The polls of one node.
  template <typename Answer>
  struct Polled {
    std::optional<Instant> asked_at;      // The poll in flight was sent then.
    std::optional<Instant> answered_for;  // The last poll that has ended was sent then.
    std::optional<Answer> answer;         // It is empty if that poll has failed.

    bool Ask(Instant now) {
      if (asked_at) return false;
      asked_at = now;
      return true;
    }
    bool IsOverdue(Instant now) const { return asked_at && now - *asked_at > kPollTimeout; }
    void End(std::optional<Answer> outcome) {
      answered_for = std::exchange(asked_at, std::nullopt);
      answer = std::move(outcome);
    }
  };
  // The polls that confirm the silence of a writer. A survey lasts while the writer is suspected.
  struct Survey {
    Instant began_at;
    StorageView view;           // It has only the answers to polls since `began_at`.
    bool could_commit = false;  // This node reaches a write quorum of good members in every group.
    bool saw_opening = false;   // Another node has reported that it is opening the volume.
    std::optional<Instant> turn_began;  // Since then only other readers keep this one waiting.
  };

  void Poll(Instant now);
  absl::Duration PollInterval() const;
  // These two consider the polls that were sent at `since` or later.
  StorageAnswers AnswersSince(Instant since) const;
  bool AwaitsAnswerSince(Instant since) const;
  // How long no writer could commit, or why that is not known.
  absl::StatusOr<absl::Duration> SilenceIn(const StorageView& view, Instant now) const;
  void Weigh(Instant now);
  void Decide(Instant now);
  std::vector<ComputeNodeWord> Others(const Survey& survey) const;
  bool MayClaim(const Survey& survey, Instant now) const;
  absl::Duration TimeGivenTo(const ComputeNodeWord& other, const Survey& survey) const;
  int TurnsBefore(const Survey& survey, Instant now) const;

  Options options_;
  std::map<std::string, Polled<protocol::NodeStatus>> storage_;
  std::vector<Polled<ComputeNodeWord>> compute_nodes_;
  StorageView view_;               // It has the latest answer of each storage node.
  std::set<std::string> members_;  // These nodes held group 0 when it was last seen.
  uint64_t misses_ = 0;            // Polls in a row that began without a write quorum.
  Lsn vdl_;
  std::optional<Instant> started_at_;
  Instant polled_at_, ticked_at_;
  std::optional<absl::Duration> silence_;  // It is that of `view_`, or empty with an obstacle.
  std::optional<Survey> survey_;
  // Since then the storage nodes have lacked a volume that this node may copy from another region.
  std::optional<Instant> empty_since_;
  bool is_unable_ = false;  // By the latest answers, this node could not commit as the writer.
  // When this node last saw that it could not commit. Nothing is known of the time before its
  // start.
  Instant unable_at_;
  Instant epoch_seen_at_;  // The highest epoch was first seen then.
  // This node's own takeover has not helped, and nothing that it can see has changed since.
  bool has_tried_in_vain_ = options_.has_lost_role && options_.has_opened;
  bool has_claimed_ = false;
  bool lacks_volume_ = false;
  std::string obstacle_ = "it has not heard of the storage nodes yet";
  Duties duties_;
};

}  // namespace sextant::compute

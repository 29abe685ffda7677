// Failover is a state machine: when a reader takes the writer's place by itself. Core.
//
// Nobody votes. Each reader polls the storage nodes, and a node's last answer counts until a later
// question has failed. Once a read quorum has heard from no writer that could commit, the reader
// surveys all groups and the other compute nodes. It claims the place in its turn
//   - without a living writer, if a write quorum of group 0 answers;
//   - with one, only if it reaches a write quorum of good members in every group, and later if its
//     own takeover has not helped.
// docs/design/protocol.md, "Failover", has the times.
//
// Nothing here is needed for safety. Epochs and quorums see to that: a claim at the wrong time, or
// two at once, cost clients a moment and no data.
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
    bool has_lost_role = false;              // It had taken over by itself, and is a reader again.
    bool has_opened = false;  // It had opened the volume then, and not just lost to a rival.
    uint64_t least_room = 0;  // A member with less counts as full.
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
    bool asks_all_groups = false;            // Otherwise group 0 is enough.
    std::vector<size_t> compute_nodes;       // ComputeNodeAnswered for each
    bool claims = false;                     // this node opens the volume; the last duty
  };
  Duties TakeDuties();

  // Replaces these options.
  void SetNodes(const std::vector<std::string>& storage_nodes, size_t compute_nodes, bool may_copy,
                std::set<std::string> holders = {});

  // `vdl`: that this reader shows.
  void Tick(Instant now, Lsn vdl);
  void StorageAnswered(const std::string& node, absl::StatusOr<protocol::NodeStatus> reply,
                       Instant now);
  void ComputeNodeAnswered(size_t node, const ComputeNodeWord& word, Instant now);

  // A writer counts a member that answers within this time, so a reader does too. The machine keeps
  // the limit itself as well.
  static constexpr absl::Duration kPollTimeout = absl::Seconds(3);
  // Tick has nothing to do before then.
  Instant sleeps_until() const;
  // Whether the polls include this storage node.
  bool IsToAsk(const std::string& node) const;
  // The highest epoch that a storage node has shown.
  VolumeEpoch epoch() const { return view_.epoch; }
  // Why this node could not lead, for people; empty: it could.
  const std::string& obstacle() const { return obstacle_; }
  // The obstacle is that storage nodes answer, and none holds the pinned volume.
  bool lacks_volume() const { return lacks_volume_; }

 private:
  template <typename Answer>
  struct Polled {
    std::optional<Instant> asked_at;      // A question is under way.
    std::optional<Instant> answered_for;  // The last question that has ended was asked then.
    std::optional<Answer> answer;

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
  // It lasts while the writer is suspected. Only answers to its own questions count, so a writer is
  // heard first after the whole machine has slept.
  struct Survey {
    Instant began_at;
    StorageView view;
    bool could_commit = false;
    bool saw_opening = false;
    std::optional<Instant> turn_began;  // Since then only other readers keep this one waiting.
  };

  void Poll(Instant now);
  absl::Duration PollInterval() const;
  // These two consider the questions that were asked at `since` or later.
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
  StorageView view_;
  std::set<std::string> members_;  // of the guard group, as last heard
  uint64_t misses_ = 0;            // Polls in a row that began without a write quorum.
  Lsn vdl_;
  std::optional<Instant> started_at_;
  Instant polled_at_, ticked_at_;
  std::optional<absl::Duration> silence_;  // It is empty while there is an obstacle.
  std::optional<Survey> survey_;
  std::optional<Instant> empty_since_;  // of storage nodes that the volume is to be copied to
  bool is_unable_ = false;
  // When this node last saw that it could not commit. Nothing is known of the time before its
  // start.
  Instant unable_at_;
  Instant epoch_seen_at_;  // first, of the highest
  // This node's own takeover has not helped, and nothing that it can see has changed since.
  bool has_tried_in_vain_ = options_.has_lost_role && options_.has_opened;
  bool has_claimed_ = false;
  bool lacks_volume_ = false;
  std::string obstacle_ = "it has not heard of the storage nodes yet";
  Duties duties_;
};

}  // namespace sextant::compute

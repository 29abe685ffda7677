// See failover.h.
#include "compute-node/failover/failover.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "common/quorum/quorum.h"
#include "common/volume/missing_volume.h"

namespace sextant::compute {
namespace {

using Standing = ComputeNodeWord::Standing;

// In shares of Options::after. Questions are at least so far apart; stragglers are waited for so
// long; what stands in the way is looked at again so soon.
constexpr int kPace = 20;
constexpr int kStragglers = 10;
constexpr int kObstacle = 8;
// The last question but one comes so long before the end.
constexpr int kMargin = 8;
// Each that goes before a node makes it wait so much longer.
constexpr int kTurn = 4;
// A writer that believes that it can commit is given so many times as long, because an overloaded
// machine is late with its life signs. Any writer has as long to reconnect after an outage.
constexpr int kTimesForWriter = 3;
// One that is about to lead is given so many times as long.
constexpr int kTimesToOpen = 5;
// It gets that time once more for each 1,024 groups, which it must discover before it can claim.
constexpr uint32_t kGroupsPerOpening = 1024;
constexpr int kMostDoublings = 5;
// After so many misses all storage nodes are asked, and from then on once in so many rounds.
constexpr uint64_t kMissesBeforeSearch = 2;
constexpr uint64_t kRoundsPerSearch = 4;

}  // namespace

struct Failover::Picture {
  std::set<VolumeId> volumes;
  std::set<VolumeId> ignored;  // other than the pinned one
  bool is_pinned = false, has_answers = false;
  VolumeEpoch epoch;
  uint32_t pg_count = 0;
  volume::Membership membership;
  quorum::SlotSet answered;
  std::vector<std::pair<absl::Duration, quorum::Slot>> silences;  // the longest first
  std::vector<std::string> mute;   // answered, and do not say when they heard from a writer
  std::vector<std::string> stuck;  // answered, and could not store a claim
  std::set<std::string> unlisted;  // members that this node has no address of

  bool HasWriteQuorum() const { return membership.Sets().IsWriteQuorum(answered); }
  // How long a read quorum has heard from no writer; nullopt: too few say.
  std::optional<absl::Duration> Silence() const {
    quorum::SlotSet silent;
    for (const auto& [silence, slot] : silences) {
      silent.Insert(slot);
      if (membership.Sets().IsReadQuorum(silent)) return silence;
    }
    return std::nullopt;
  }
  std::string Obstacle() const;
};

std::string Failover::Picture::Obstacle() const {
  if (volumes.empty()) return "no storage node that answers holds a volume";
  if (volumes.size() > 1) return "the storage nodes hold segments of different volumes";
  if (epoch == VolumeEpoch() && !is_pinned) return "the volume is still being created";
  if (!HasWriteQuorum() && !unlisted.empty()) {
    return Text("this node has no address of ", std::string(absl::StrJoin(unlisted, ", ")),
                ", where protection group 0 has segments: add them to its list of storage nodes");
  }
  if (!HasWriteQuorum() && !stuck.empty()) {
    return Text("no writer could commit, because a disk or a thread is stuck on ",
                std::string(absl::StrJoin(stuck, ", ")));
  }
  if (!HasWriteQuorum()) {
    const quorum::QuorumSets sets = membership.Sets();
    return Text(sets.CountInShortestSet(answered),
                " segments of protection group 0 answer, and a writer needs ", quorum::kWriteQuorum,
                " of ", quorum::kMembers,
                sets.IsReadQuorum(answered) ? "; see `sextant volume repair`" : "");
  }
  if (Silence().has_value()) return "";
  return Text(std::string(absl::StrJoin(mute, ", ")),
              " run an earlier release that does not report when they last heard from a writer: "
              "upgrade them");
}

Failover::Failover(Options options) : options_(std::move(options)) {
  for (const std::string& node : options_.storage_nodes) storage_[node];
}

bool Failover::SetNodes(const std::vector<std::string>& storage_nodes, size_t compute_nodes,
                        bool may_copy, std::set<std::string> holders) {
  if (phase_ != Phase::kWaits) return false;
  std::map<std::string, Word> storage;
  for (const std::string& node : storage_nodes) storage[node] = std::move(storage_[node]);
  storage_ = std::move(storage);
  options_.storage_nodes = storage_nodes;
  options_.compute_nodes = compute_nodes;
  options_.may_copy = may_copy;
  options_.holders = std::move(holders);
  return true;
}

Failover::Duties Failover::TakeDuties() { return std::exchange(duties_, {}); }

void Failover::Tick(Instant now, Lsn vdl) {
  vdl_ = vdl;
  if (!obstructed_at_) obstructed_at_ = now;
  if (phase_ == Phase::kAsksComputeNodes && now - silent_at_ >= 2 * PollTimeout(options_)) {
    compute_nodes_.resize(options_.compute_nodes, {.standing = Standing::kLate});
    Decide(now);
  }
  if (phase_ == Phase::kAsksStorage && now - asked_at_ >= options_.after / kStragglers) {
    Weigh(now, /*is_over=*/true);
  }
  if (phase_ != Phase::kWaits || now < next_at_) return;
  phase_ = Phase::kAsksStorage;
  asked_at_ = now;
  for (auto& [node, word] : storage_) {
    word.is_there = false;
    if (IsToAsk(node) && !std::exchange(word.is_asked, true)) duties_.storage_nodes.push_back(node);
  }
}

bool Failover::IsToAsk(const std::string& node) const {
  if (options_.holders.empty() || members_.contains(node)) return true;
  if (blocked_group_.contains(node)) return true;
  if (misses_ % kRoundsPerSearch == kMissesBeforeSearch) return true;
  return misses_ > 0 && options_.holders.contains(node);
}

void Failover::NoteMembers(const Picture& picture) {
  misses_ = picture.HasWriteQuorum() ? 0 : misses_ + 1;
  if (picture.volumes.size() != 1) return;
  members_.clear();
  for (const volume::Member& member : picture.membership.members) members_.insert(member.node);
}

void Failover::StorageAnswered(const std::string& node,
                               const absl::StatusOr<protocol::NodeStatus>& reply, Instant now) {
  const auto found = storage_.find(node);
  if (found == storage_.end()) return;
  Word& word = found->second;
  word.is_asked = false;
  word.is_there = reply.ok();
  word.is_stuck = reply.ok() && !reply->stuck.empty();
  if (word.is_there && !word.is_stuck) word.worked_at = now;
  word.segments.clear();
  if (reply.ok()) {
    for (const protocol::SegmentStatus& segment : reply->segments) {
      if (segment.segment.pg == PgId(0)) word.segments.push_back(segment);
    }
  }
  if (phase_ != Phase::kAsksStorage) return;
  const bool is_last = std::none_of(storage_.begin(), storage_.end(),
                                    [](const auto& entry) { return entry.second.is_asked; });
  Weigh(now, is_last);
}

Failover::Picture Failover::Look() const {
  Picture picture{.is_pinned = options_.pinned != VolumeId()};
  const auto is_ignored = [&](const protocol::SegmentStatus& segment) {
    return picture.is_pinned && segment.segment.volume != options_.pinned;
  };
  for (const auto& [node, word] : storage_) {
    picture.has_answers |= word.is_there;
    for (const protocol::SegmentStatus& segment : word.segments) {
      if (!word.is_there) continue;
      (is_ignored(segment) ? picture.ignored : picture.volumes).insert(segment.segment.volume);
      if (is_ignored(segment)) continue;
      picture.epoch = std::max(picture.epoch, segment.epoch);
      picture.pg_count = std::max(picture.pg_count, segment.descriptor.geometry.pg_count);
      if (segment.membership.epoch >= picture.membership.epoch) {
        picture.membership = segment.membership;
      }
    }
  }
  if (picture.volumes.size() != 1) return picture;
  for (const quorum::Slot slot : picture.membership.ActiveSlots()) {
    if (slot >= picture.membership.members.size()) continue;
    const std::string& node = picture.membership.members[slot].node;
    if (!storage_.contains(node)) picture.unlisted.insert(node);
  }
  for (const auto& [node, word] : storage_) {
    for (const protocol::SegmentStatus& segment : word.segments) {
      const bool is_member = picture.membership.IsActive(segment.slot) &&
                             picture.membership.members[segment.slot].node == node;
      if (!word.is_there || !is_member || is_ignored(segment)) continue;
      if (word.is_stuck) {
        picture.stuck.push_back(node);
        continue;
      }
      picture.answered.Insert(segment.slot);
      if (segment.writer_silence.has_value()) {
        picture.silences.emplace_back(*segment.writer_silence, segment.slot);
      } else {
        picture.mute.push_back(node);
      }
    }
  }
  std::sort(picture.silences.rbegin(), picture.silences.rend());
  return picture;
}

absl::StatusOr<absl::Duration> Failover::SilenceIn(const Picture& picture, Instant now) {
  if (!picture.volumes.empty()) empty_since_.reset();
  if (picture.is_pinned && picture.volumes.empty()) {
    if (!picture.has_answers) return absl::UnavailableError("no storage node answers");
    if (!options_.may_copy || !picture.ignored.empty()) {
      return absl::NotFoundError(volume::DescribeMissing(options_.pinned, picture.ignored));
    }
    if (!empty_since_) empty_since_ = now;
    return now - *empty_since_;
  }
  const std::string obstacle = picture.Obstacle();
  if (!obstacle.empty()) return absl::UnavailableError(obstacle);
  return *picture.Silence();
}

// `is_over`: nobody else is waited for.
void Failover::Weigh(Instant now, bool is_over) {
  const Picture picture = Look();
  // A node that has not answered yet may hold the volume.
  if (picture.volumes.empty() && !is_over) return;
  const absl::StatusOr<absl::Duration> known = SilenceIn(picture, now);
  const std::string obstacle(known.status().message());
  const absl::Duration silence = known.value_or(absl::ZeroDuration());
  const bool is_silent = silence >= options_.after && was_silent_;
  if (is_silent || is_over) {
    NoteMembers(picture);
    NoteObstacle(!known.ok(), now);
  }
  if (is_silent) {
    obstacle_.clear();
    lacks_volume_ = false;
    silence_ = silence;
    silent_at_ = now;
    compute_nodes_.clear();
    phase_ = Phase::kAsksComputeNodes;
    duties_.asks_compute_nodes = true;
    if (options_.compute_nodes == 0) Decide(now);
    return;
  }
  if (!is_over) return;
  // The group may have moved, so nothing is concluded before all nodes were asked.
  if (!options_.holders.empty() && misses_ > 0 && misses_ <= kMissesBeforeSearch) {
    return WaitFor(absl::ZeroDuration(), now);
  }
  obstacle_ = obstacle;
  lacks_volume_ = absl::IsNotFound(known.status());
  turn_began_.reset();
  was_silent_ = silence >= options_.after / 2;
  if (obstacle.empty() && !was_silent_) {
    saw_opening_ = false;
    blocked_group_.clear();
  }
  WaitFor(obstacle.empty() ? options_.after - silence - options_.after / kMargin
                           : options_.after / kObstacle,
          now);
}

// One round without a quorum may only have been slow.
void Failover::NoteObstacle(bool exists, Instant now) {
  if (!exists) return obstacle_since_.reset();
  if (!obstacle_since_) obstacle_since_ = now;
  if (now - *obstacle_since_ >= options_.after / 2) obstructed_at_ = now;
}

void Failover::WaitFor(absl::Duration time, Instant now) {
  phase_ = Phase::kWaits;
  next_at_ = now + std::max(time, options_.after / kPace);
}

void Failover::ComputeNodeAnswered(const ComputeNodeWord& word, Instant now) {
  if (phase_ != Phase::kAsksComputeNodes) return;
  compute_nodes_.push_back(word);
  if (compute_nodes_.size() == options_.compute_nodes) Decide(now);
}

void Failover::Decide(Instant now) {
  absl::Duration needed = options_.after * (1 << std::min(options_.failed_claims, kMostDoublings));
  int turn = 0;
  bool is_opened = false;
  const uint32_t pg_count = Look().pg_count;
  for (const ComputeNodeWord& other : compute_nodes_) {
    // A mirror without a volume may wait for the other region for any time.
    const bool awaits_copy = other.standing == Standing::kOpens && empty_since_.has_value();
    const bool is_writer =
        other.standing == Standing::kLeads || other.standing == Standing::kBlocked;
    if (other.standing == Standing::kReplaced || awaits_copy ||
        (is_writer && !MayReplace(other, now))) {
      return WaitFor(options_.after / kTurn, now);
    }
    saw_opening_ |= other.standing == Standing::kOpens;
    is_opened |= MayBeOpening(other, pg_count);
    turn += GoesBefore(other) ? 1 : 0;
  }
  if (is_opened) needed *= kTimesToOpen * (1 + pg_count / kGroupsPerOpening);
  if (silence_ < needed) return WaitFor(needed - silence_ - (now - silent_at_), now);
  if (!turn_began_) turn_began_ = now;
  const absl::Duration left = options_.after / kTurn * turn - (now - *turn_began_);
  if (left > absl::ZeroDuration()) return WaitFor(left, now);
  phase_ = Phase::kClaims;
  duties_.claims = true;
}

// A claim fences the writer, which still serves reads. So this reader must be able to do better.
bool Failover::MayReplace(const ComputeNodeWord& writer, Instant now) {
  const absl::Duration grace = kTimesForWriter * options_.after;
  if (writer.standing == Standing::kLeads && silence_ < grace) return false;
  const auto is_missing = [&](const std::string& node) {
    const auto word = storage_.find(node);
    if (word == storage_.end() || !word->second.worked_at) return true;
    return now - *word->second.worked_at >= options_.after;
  };
  const bool were_asked = std::ranges::includes(blocked_group_, writer.blocked_group);
  blocked_group_.insert(writer.blocked_group.begin(), writer.blocked_group.end());
  if (std::ranges::count_if(writer.blocked_group, is_missing) >
      quorum::kMembers - quorum::kWriteQuorum) {
    if (were_asked) obstructed_at_ = now;
    return false;
  }
  return now - obstructed_at_.value_or(now) >= grace;
}

// The discovery of many groups can keep a node from answering. A reader without a VDL has never
// reached a writer, so the node that is late has probably just started too.
bool Failover::MayBeOpening(const ComputeNodeWord& other, uint32_t pg_count) const {
  if (other.standing != Standing::kLate) return other.standing == Standing::kOpens;
  return pg_count >= kGroupsPerOpening && (saw_opening_ || vdl_ == Lsn());
}

bool Failover::GoesBefore(const ComputeNodeWord& other) const {
  if (other.standing != Standing::kFollows || !other.may_lead) return false;
  return std::tie(other.priority, vdl_, other.node) <
         std::tie(options_.priority, other.vdl, options_.node);
}

}  // namespace sextant::compute

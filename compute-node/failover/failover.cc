// When a reader takes over from the writer. T stands for Options::after.
//
// The storage nodes are the witnesses of the writer's health, so a writer that only the readers
// cannot reach stays. The writer sends heartbeats (life signs) to the six members of protection
// group 0, and each heartbeat says whether the writer can commit. A member reports how long ago it
// got the last one, and the last one that said yes. The *silence* is the time for which a read
// quorum has had none that said yes. Every write quorum overlaps that read quorum, so no writer
// that could commit has reached a write quorum in that time.
//
// A reader passes through four stages:
//
// 1. Watch. It polls group 0, as seldom as the silence allows.
// 2. Survey. Once the silence has reached T/2, the next poll begins a survey. The reader then polls
//    all groups and the other compute nodes, until MayClaim finds that a takeover is due and could
//    help. A dead writer is replaced by any reader that can open the volume. A living one is
//    replaced only by a reader that could commit in its place.
// 3. Turn. Several readers get there at about the same time. Each waits T/4 for every reader that
//    ranks before it (TurnsBefore), so that the best one normally claims alone.
// 4. Claim. The driver opens the volume. The other readers see the new epoch, and start over.
//
// Invariants:
// - At most one poll of each node is in flight. While a node is polled, its answer counts until a
//   later poll has ended, so a slow node still counts towards a quorum.
// - A claim rests only on polls that were sent during the current survey. After the whole machine
//   has slept, the first answers show a long silence although the writer is well. The second round
//   of polls lets it be heard first.
// - A survey ends when a writer that can commit is heard, when the epoch rises, or when this node
//   could not open the volume. A turn ends whenever MayClaim fails. The next starts from zero.
// - The machine claims at most once. A node that loses the role again gets a new machine.
#include "compute-node/failover/failover.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "common/volume/missing_volume.h"

namespace sextant::compute {
namespace {

using Standing = ComputeNodeWord::Standing;

// These three divide T. Polls are at least T / kPace apart. While an obstacle lasts, they are
// T / kObstacle apart, so that the status soon shows its end. One turn takes T / kTurn.
constexpr int kPace = 20;
constexpr int kObstacle = 8;
constexpr int kTurn = 4;
// A writer that reports no fault may be silent for this multiple of T, because an overloaded
// machine sends its heartbeats late. A living writer gets as long to reconnect after an outage.
constexpr int kTimesForWriter = 3;
// A node that opens the volume discovers all groups before the storage nodes first hear its claim.
// It gets the writer's time once more for each kGroupsPerOpening groups.
constexpr uint32_t kGroupsPerOpening = 512;
// A node that has lost the role ranks last for this multiple of T.
constexpr int kTimesOfPenalty = 7;
// A node whose takeover has not helped leaves the role to each living successor for this multiple
// of T. The time does not grow with each failure. Only another takeover shows whether the fault has
// ended for this node, and commits must resume soon after that: within 15 s at the default T.
constexpr int kTimesForSuccessor = 6;
// After kMissesBeforeSearch polls without a write quorum, a poll goes to all storage nodes. From
// then on, one poll in kRoundsPerSearch does.
constexpr uint64_t kMissesBeforeSearch = 2;
constexpr uint64_t kRoundsPerSearch = 4;

}  // namespace

Failover::Failover(Options options)
    : options_(std::move(options)), compute_nodes_(options_.compute_nodes) {
  for (const std::string& node : options_.storage_nodes) storage_[node];
}

void Failover::SetNodes(const std::vector<std::string>& storage_nodes, size_t compute_nodes,
                        bool may_copy, std::set<std::string> holders) {
  auto before = std::exchange(storage_, {});
  for (const std::string& node : storage_nodes) storage_[node] = std::move(before[node]);
  compute_nodes_.resize(compute_nodes);
  options_.may_copy = may_copy;
  options_.holders = std::move(holders);
}

Failover::Duties Failover::TakeDuties() { return std::exchange(duties_, {}); }

// --- polling

void Failover::Tick(Instant now, Lsn vdl) {
  if (has_claimed_) return;
  vdl_ = vdl;
  ticked_at_ = now;
  if (!started_at_) {
    started_at_ = unable_at_ = now;
    return Poll(now);
  }
  for (const auto& [node, polled] : storage_) {
    if (polled.IsOverdue(now)) StorageAnswered(node, absl::DeadlineExceededError("no answer"), now);
  }
  for (Polled<ComputeNodeWord>& polled : compute_nodes_) {
    if (polled.IsOverdue(now)) polled.End(std::nullopt);
  }
  if (now - polled_at_ >= PollInterval()) Poll(now);
  Decide(now);
}

// During a survey, the passing of time alone can allow a claim, so the machine wants every tick.
// Otherwise it sleeps until its next poll, unless an outstanding answer may bring that forward.
Instant Failover::sleeps_until() const {
  if (survey_) return ticked_at_;
  return AwaitsAnswerSince(polled_at_) ? ticked_at_ + options_.after / kPace
                                       : polled_at_ + PollInterval();
}

absl::Duration Failover::PollInterval() const {
  const absl::Duration after = options_.after, least = after / kPace;
  // There is an obstacle. The first polls follow quickly, because group 0 may only have moved.
  if (!silence_) return misses_ < kMissesBeforeSearch ? least : after / kObstacle;
  // The writer is well. If it stays silent from now on, the next poll finds a silence of 3/4 T.
  // That leaves a survey one turn to collect its answers before a claim is due.
  if (*silence_ < after / 2) return after - after / kTurn - *silence_;
  if (!survey_ || survey_->turn_began) return least;
  // The survey allows no claim. That can last for hours, as with full disks, and the status of many
  // groups is large. So the polls slow down as the survey gets older.
  const absl::Duration most = after / kTurn * (1 + view_.pg_count / kGroupsPerOpening);
  return std::clamp((polled_at_ - survey_->began_at) / kObstacle, least, most);
}

void Failover::Poll(Instant now) {
  polled_at_ = now;
  misses_ = view_.HasWriteQuorum() ? 0 : misses_ + 1;
  if (view_.volumes.size() == 1) {
    members_.clear();
    for (const volume::Member& member : view_.membership.members) members_.insert(member.node);
  }
  if (!survey_ && silence_ >= options_.after / 2) survey_ = Survey{.began_at = now};
  duties_.asks_all_groups = survey_.has_value();
  for (auto& [node, polled] : storage_) {
    if (!IsToAsk(node)) {
      polled = {.asked_at = polled.asked_at};
    } else if (polled.Ask(now)) {
      duties_.storage_nodes.push_back(node);
    }
  }
  for (size_t node = 0; survey_ && node < compute_nodes_.size(); ++node) {
    if (compute_nodes_[node].Ask(now)) duties_.compute_nodes.push_back(node);
  }
}

// A fleet may have hundreds of storage nodes, and every reader polls. So a poll goes only to the
// members of group 0 while they answer. It also goes to the listed holders of segments if group 0
// is missing or a survey needs all groups, and to all nodes if those do not suffice.
bool Failover::IsToAsk(const std::string& node) const {
  if (options_.holders.empty() || members_.contains(node)) return true;
  if (misses_ % kRoundsPerSearch == kMissesBeforeSearch) return true;
  // This survey has missed the quorum of a group, and the list of holders may be out of date.
  if (survey_ && unable_at_ > survey_->began_at) return true;
  return (misses_ > 0 || survey_) && options_.holders.contains(node);
}

void Failover::StorageAnswered(const std::string& node, absl::StatusOr<protocol::NodeStatus> reply,
                               Instant now) {
  const auto found = storage_.find(node);
  if (has_claimed_ || found == storage_.end() || !found->second.asked_at) return;
  found->second.End(reply.ok() ? std::optional(*std::move(reply)) : std::nullopt);
  Weigh(now);
  Decide(now);
}

void Failover::ComputeNodeAnswered(size_t node, const ComputeNodeWord& word, Instant now) {
  if (node >= compute_nodes_.size() || !compute_nodes_[node].asked_at) return;
  compute_nodes_[node].End(word);
  if (survey_) survey_->saw_opening |= word.standing == Standing::kOpens;
  Decide(now);
}

// --- what the answers mean

StorageAnswers Failover::AnswersSince(Instant since) const {
  StorageAnswers answers;
  for (const auto& [node, polled] : storage_) {
    answers[node] = polled.answer && polled.answered_for >= since ? &*polled.answer : nullptr;
  }
  return answers;
}

bool Failover::AwaitsAnswerSince(Instant since) const {
  return std::ranges::any_of(storage_, [&](const auto& entry) {
    return IsToAsk(entry.first) && entry.second.answered_for < since;
  });
}

absl::StatusOr<absl::Duration> Failover::SilenceIn(const StorageView& view, Instant now) const {
  // A region that is to mirror another has no volume at first, and so no heartbeats. The time for
  // which it has been empty takes the place of the silence, and the claim then creates the copy.
  if (view.is_pinned && view.volumes.empty()) {
    if (!view.has_answers) return absl::UnavailableError("no storage node answers");
    if (!options_.may_copy || !view.ignored.empty()) {
      return absl::NotFoundError(volume::DescribeMissing(options_.pinned, view.ignored));
    }
    return now - empty_since_.value_or(now);
  }
  const std::string obstacle = view.Obstacle();
  if (!obstacle.empty()) return absl::UnavailableError(obstacle);
  return *view.commit_silence;
}

// Brings all that is derived from the storage nodes' answers up to date. It runs after each answer.
void Failover::Weigh(Instant now) {
  const VolumeEpoch epoch_before = view_.epoch;
  view_ = StorageView::Of(AnswersSince(Instant::Min()), options_.pinned);
  const absl::StatusOr<absl::Duration> silence = SilenceIn(view_, now);
  silence_ = silence.ok() ? std::optional(*silence) : std::nullopt;
  if (!view_.volumes.empty()) empty_since_.reset();
  if (view_.volumes.empty() && silence_ && !empty_since_) empty_since_ = now;

  // Group 0 may have moved to nodes that were not polled. The operator is therefore told of an
  // obstacle only after a search of all nodes. Its end is shown at once.
  const bool has_searched = options_.holders.empty() || misses_ >= kMissesBeforeSearch;
  if (silence_ || (has_searched && !AwaitsAnswerSince(Instant::Min()))) {
    obstacle_ = std::string(silence.status().message());
    lacks_volume_ = absl::IsNotFound(silence.status());
  }

  // A short silence ends the survey, and so does an obstacle, because an empty optional is less
  // than any duration. A higher epoch on even one member ends it too. Another node has claimed, and
  // the members that its claim has yet to reach still report the old silence. To go on would fence
  // that node in the middle of its recovery.
  if (view_.epoch > epoch_before) epoch_seen_at_ = now;
  if (silence_ < options_.after / 2 || view_.epoch > epoch_before) survey_.reset();

  // An inability lasts until the answer that ends it, and MayClaim measures from there.
  if (std::exchange(is_unable_, !silence_)) unable_at_ = now;
  if (!survey_) return;

  // Only a survey's polls cover all groups. A quorum that is missing from them counts as a fault
  // only when no poll is outstanding.
  const StorageAnswers answers = AnswersSince(survey_->began_at);
  survey_->view = StorageView::Of(answers, options_.pinned);
  survey_->could_commit =
      empty_since_ || HasGoodQuorums(answers, survey_->view, options_.least_room);
  is_unable_ = !survey_->could_commit && !AwaitsAnswerSince(survey_->began_at);
}

// --- deciding

// Polls are small, so they miss some faults, such as a network that drops large packets. Each node
// then believes that it could commit, takes over, fails, and is replaced in turn. To slow that
// down, a node remembers that it has tried in vain, and MayClaim holds it back.
void Failover::Decide(Instant now) {
  // The node forgets its failure if the polls show a fault, which explains the loss of the role. It
  // also does so if a successor has kept committing, because the hidden fault is then over.
  const bool sees_fault = is_unable_ && !AwaitsAnswerSince(Instant::Min());
  const bool has_lasted = silence_ && *silence_ < options_.after / 2 &&
                          now - epoch_seen_at_ >= kTimesOfPenalty * options_.after;
  if (sees_fault || has_lasted) has_tried_in_vain_ = false;
  if (!survey_ || has_claimed_) return;
  if (!MayClaim(*survey_, now)) return survey_->turn_began.reset();
  // This soon after the last takeover, MayClaim lets a node that has tried in vain pass only if the
  // writer is dead. That is a new fault, so the node forgets its failure. Otherwise a rival that
  // cannot open the volume could claim first, and hold this node back once more.
  if (now - epoch_seen_at_ < kTimesForSuccessor * options_.after) has_tried_in_vain_ = false;
  if (!survey_->turn_began) survey_->turn_began = now;
  const absl::Duration wait = options_.after / kTurn * TurnsBefore(*survey_, now);
  has_claimed_ = duties_.claims = now - *survey_->turn_began >= wait;
}

// A node counts as late until it has answered a poll of this survey.
std::vector<ComputeNodeWord> Failover::Others(const Survey& survey) const {
  std::vector<ComputeNodeWord> others;
  for (const Polled<ComputeNodeWord>& polled : compute_nodes_) {
    const bool counts = polled.answer && polled.answered_for >= survey.began_at;
    others.push_back(counts ? *polled.answer : ComputeNodeWord{.standing = Standing::kLate});
  }
  return others;
}

// Whether a takeover by this node is due, leaving aside the other readers.
bool Failover::MayClaim(const Survey& survey, Instant now) const {
  // The survey must confirm a silence of T, and a write quorum of group 0 that can store the claim.
  if (SilenceIn(survey.view, now).value_or(absl::ZeroDuration()) < options_.after) return false;
  const absl::Duration silence =
      survey.view.writer_silence.value_or(now - empty_since_.value_or(now));
  // From here on, `silence` counts heartbeats of both kinds. If they still arrive, the writer lives
  // and says itself that it cannot commit, so more time would not help it.
  const bool is_heard = silence < options_.after;
  bool is_living = is_heard;
  for (const ComputeNodeWord& other : Others(survey)) {
    const Standing standing = other.standing;
    // A late node may be the writer or a better reader. It always gets one turn to answer, and
    // more only from TimeGivenTo.
    if (standing == Standing::kLate && now - survey.began_at < options_.after / kTurn) return false;
    // Another region has become the primary, so no node of this region could commit either.
    if (standing == Standing::kReplaced) return false;
    if (!is_heard && silence < TimeGivenTo(other, survey)) return false;
    is_living |= standing == Standing::kLeads || standing == Standing::kBlocked;
  }
  // A node that has tried in vain lets a living successor try for a while. See Decide.
  const bool is_too_soon = now - epoch_seen_at_ < kTimesForSuccessor * options_.after;
  if (is_living && has_tried_in_vain_ && is_too_soon) return false;
  // Without a living writer there is nothing to lose. A living one still serves reads, and a claim
  // would fence it, so this reader must be able to commit. It must also have been able to for a
  // while: after an outage of the storage nodes, the writer needs time to reconnect.
  return !is_living ||
         (survey.could_commit && now - unable_at_ >= kTimesForWriter * options_.after);
}

// The time for which `other` may send no heartbeat before it is replaced. Only a node that may be a
// healthy writer, or about to become one, gets more than T. Once there is a volume, the time is
// finite, because a node's own report does not show that the storage nodes can hear it.
absl::Duration Failover::TimeGivenTo(const ComputeNodeWord& other, const Survey& survey) const {
  const absl::Duration time = kTimesForWriter * options_.after;
  const uint32_t more = view_.pg_count / kGroupsPerOpening;
  switch (other.standing) {
    case Standing::kLeads:
      return time;
    case Standing::kOpens:
      // A mirror without a volume may wait for the other region for any time.
      return empty_since_ ? absl::InfiniteDuration() : time * (1 + more);
    case Standing::kLate:
      // The discovery of many groups can keep a node from answering. A reader without a VDL has
      // never reached a writer, so the node that is late has probably just started too.
      return survey.saw_opening || vdl_ == Lsn() ? time * more : absl::ZeroDuration();
    default:
      return absl::ZeroDuration();
  }
}

// The number of turns that this node waits: one for each reader that ranks before it. Readers rank
// by the lowest priority, then by the highest VDL, and then by name.
//
// A node that has just lost the role adds two turns for every other reader, which puts it behind
// them, up to the limit on the wait. Each reader thus gets a try against a fault that only a writer
// notices.
int Failover::TurnsBefore(const Survey& survey, Instant now) const {
  const bool goes_last =
      options_.has_lost_role && now - *started_at_ < kTimesOfPenalty * options_.after;
  int turns = 0;
  for (const ComputeNodeWord& other : Others(survey)) {
    if (other.standing != Standing::kFollows || !other.may_lead) continue;
    turns += std::tie(other.priority, vdl_, other.node) <
             std::tie(options_.priority, other.vdl, options_.node);
    turns += goes_last ? 2 : 0;
  }
  // The rank costs at most 2 T, however many readers there are. A reader that could not commit
  // waits T longer even if it knows of no better one, because readers may not reach each other.
  return std::min(turns, 2 * kTurn) + (survey.could_commit ? 0 : kTurn);
}

}  // namespace sextant::compute

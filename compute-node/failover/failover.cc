// See failover.h.
#include "compute-node/failover/failover.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "common/volume/missing_volume.h"

namespace sextant::compute {
namespace {

using Standing = ComputeNodeWord::Standing;

// In shares of Options::after. Questions are at least so far apart; what stands in the way is
// looked at again so soon.
constexpr int kPace = 20;
constexpr int kObstacle = 8;
// Each that goes before a node makes it wait so much longer.
constexpr int kTurn = 4;
// A node that reports no fault is given so many times as long, because an overloaded machine is
// late with its life signs. A living writer has as long to reconnect after an outage.
constexpr int kTimesForWriter = 3;
// An opening gets that time once more for so many groups, which it discovers before it can claim.
constexpr uint32_t kGroupsPerOpening = 512;
// A node that has lost the role goes last for so many times Options::after.
constexpr int kTimesOfPenalty = 7;
// If its takeover has not helped, it leaves each successor the role for so many times as long. Only
// another takeover shows whether it can commit by now, so more would break the promise of 15 s.
constexpr int kTimesForSuccessor = 6;
// After so many misses all storage nodes are asked, and from then on once in so many rounds.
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

// An answer may make the next poll due earlier.
Instant Failover::sleeps_until() const {
  if (survey_) return ticked_at_;
  return AwaitsAnswerSince(polled_at_) ? ticked_at_ + options_.after / kPace
                                       : polled_at_ + PollInterval();
}

absl::Duration Failover::PollInterval() const {
  const absl::Duration after = options_.after, least = after / kPace;
  if (!silence_) return misses_ < kMissesBeforeSearch ? least : after / kObstacle;
  if (*silence_ < after / 2) return after - after / kTurn - *silence_;
  if (!survey_ || survey_->turn_began) return least;
  // Full disks can last for hours, and the status of many groups is large.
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

bool Failover::IsToAsk(const std::string& node) const {
  if (options_.holders.empty() || members_.contains(node)) return true;
  if (misses_ % kRoundsPerSearch == kMissesBeforeSearch) return true;
  // The list of holders may be out of date.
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

void Failover::Weigh(Instant now) {
  const VolumeEpoch epoch_before = view_.epoch;
  view_ = StorageView::Of(AnswersSince(Instant::Min()), options_.pinned);
  const absl::StatusOr<absl::Duration> silence = SilenceIn(view_, now);
  silence_ = silence.ok() ? std::optional(*silence) : std::nullopt;
  if (!view_.volumes.empty()) empty_since_.reset();
  if (view_.volumes.empty() && silence_ && !empty_since_) empty_since_ = now;
  // The group may have moved, so no obstacle is named before all nodes were asked.
  const bool has_searched = options_.holders.empty() || misses_ >= kMissesBeforeSearch;
  if (silence_ || (has_searched && !AwaitsAnswerSince(Instant::Min()))) {
    obstacle_ = std::string(silence.status().message());
    lacks_volume_ = absl::IsNotFound(silence.status());
  }
  if (view_.epoch > epoch_before) epoch_seen_at_ = now;
  // A rival's claim reaches one member before the others.
  if (silence_ < options_.after / 2 || view_.epoch > epoch_before) survey_.reset();
  if (std::exchange(is_unable_, !silence_)) unable_at_ = now;
  if (!survey_) return;
  const StorageAnswers answers = AnswersSince(survey_->began_at);
  survey_->view = StorageView::Of(answers, options_.pinned);
  survey_->could_commit =
      empty_since_ || HasGoodQuorums(answers, survey_->view, options_.least_room,
                                     survey_->view.writer_silence < options_.after);
  is_unable_ = !survey_->could_commit && !AwaitsAnswerSince(survey_->began_at);
}

// --- deciding

void Failover::Decide(Instant now) {
  // A fault that polls show explains the loss of the role. A successor that lasts has helped.
  const bool sees_fault = is_unable_ && !AwaitsAnswerSince(Instant::Min());
  const bool has_lasted = silence_ && *silence_ < options_.after / 2 &&
                          now - epoch_seen_at_ >= kTimesOfPenalty * options_.after;
  if (sees_fault || has_lasted) has_tried_in_vain_ = false;
  if (!survey_ || has_claimed_) return;
  if (!MayClaim(*survey_, now)) return survey_->turn_began.reset();
  // So soon, only the end of the writer allows a claim. That is a new fault.
  if (now - epoch_seen_at_ < kTimesForSuccessor * options_.after) has_tried_in_vain_ = false;
  if (!survey_->turn_began) survey_->turn_began = now;
  const absl::Duration wait = options_.after / kTurn * TurnsBefore(*survey_, now);
  has_claimed_ = duties_.claims = now - *survey_->turn_began >= wait;
}

std::vector<ComputeNodeWord> Failover::Others(const Survey& survey) const {
  std::vector<ComputeNodeWord> others;
  for (const Polled<ComputeNodeWord>& polled : compute_nodes_) {
    const bool counts = polled.answer && polled.answered_for >= survey.began_at;
    others.push_back(counts ? *polled.answer : ComputeNodeWord{.standing = Standing::kLate});
  }
  return others;
}

bool Failover::MayClaim(const Survey& survey, Instant now) const {
  if (SilenceIn(survey.view, now).value_or(absl::ZeroDuration()) < options_.after) return false;
  const absl::Duration silence =
      survey.view.writer_silence.value_or(now - empty_since_.value_or(now));
  // A writer that is still heard has said itself that it cannot commit.
  const bool is_heard = silence < options_.after;
  bool is_living = is_heard;
  for (const ComputeNodeWord& other : Others(survey)) {
    const Standing standing = other.standing;
    if (standing == Standing::kLate && now - survey.began_at < options_.after / kTurn) return false;
    if (standing == Standing::kReplaced) return false;
    if (!is_heard && silence < TimeGivenTo(other, survey)) return false;
    is_living |= standing == Standing::kLeads || standing == Standing::kBlocked;
  }
  const bool is_too_soon = now - epoch_seen_at_ < kTimesForSuccessor * options_.after;
  if (is_living && has_tried_in_vain_ && is_too_soon) return false;
  // A claim fences the writer, which still serves reads. So this reader must be able to do better.
  return !is_living ||
         (survey.could_commit && now - unable_at_ >= kTimesForWriter * options_.after);
}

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

// Readers may not reach each other, so one that could not commit always leaves time for a better
// one. The penalty lets every reader try against a fault that only a writer notices.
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
  return std::min(turns, 2 * kTurn) + (survey.could_commit ? 0 : kTurn);
}

}  // namespace sextant::compute

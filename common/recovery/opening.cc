// See opening.h.
#include "common/recovery/opening.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"

namespace sextant::compute {

namespace {

constexpr absl::Duration kTimeOfHolders = absl::Seconds(1);
// A living writer gives two life signs in this time.
constexpr absl::Duration kSilenceOfRival = absl::Seconds(1);

}  // namespace

Opening::Opening(OpeningOptions options) : options_(std::move(options)) {
  SEXTANT_CHECK(is_pinned() || options_.membership.members.size() == quorum::kMembers);
  options_.recovery.follows_moves = is_pinned();
}

void Opening::Start(Instant now) {
  started_at_ = now;
  asks_all_at_ = now + kTimeOfHolders;
  AskAll(now);
}

void Opening::SetNodes(const std::vector<std::string>& nodes, std::set<std::string> holders) {
  options_.holders = std::move(holders);
  options_.spares = nodes;
  for (const volume::Member& founder : options_.membership.members) {
    std::erase(options_.spares, founder.node);
  }
  if (recovery_) recovery_->SetNodes(Nodes());
}

void Opening::AskAll(Instant now) {
  next_ask_ = now + options_.retry_interval;
  for (const std::string& node : Nodes()) {
    if (MayAsk(node, now) && asked_.insert(node).second) duties_.push_back(AskNode{node});
  }
}

// A repair waits for every node.
bool Opening::AsksAll(Instant now) const {
  return options_.holders.empty() || now >= asks_all_at_ || !options_.recovery.lost.empty() ||
         options_.recovery.accepts_loss_after;
}

bool Opening::MayAsk(const std::string& node, Instant now) const {
  return AsksAll(now) || options_.holders.contains(node) || named_.contains(node);
}

void Opening::AskNamedMembers(const protocol::NodeStatus& status) {
  for (const protocol::SegmentStatus& segment : status.segments) {
    for (const volume::Member& member : segment.membership.members) {
      if (!named_.insert(member.node).second || options_.holders.contains(member.node)) continue;
      if (std::ranges::count(Nodes(), member.node) == 0) continue;
      if (asked_.insert(member.node).second) duties_.push_back(AskNode{member.node});
    }
  }
}

std::vector<std::string> Opening::Nodes() const {
  std::vector<std::string> nodes = options_.spares;
  for (const volume::Member& member : options_.membership.members) nodes.push_back(member.node);
  return nodes;
}

void Opening::NodeAnswered(const std::string& node,
                           const absl::StatusOr<protocol::NodeStatus>& reply, Instant now) {
  // While addresses change, another node may answer at one of them.
  if (is_pinned() && reply.ok() && reply->node != node) {
    return TakeAnswer(
        node, absl::UnavailableError(Text("the node at its address is ", reply->node)), now);
  }
  if (phase_ == Phase::kFailed) return;
  if (!reply.ok() || !HasHeardRival(*reply, now)) return TakeAnswer(node, reply, now);
  // The first life sign may be the last one of this node's previous process.
  const Instant since = rival_heard_since_.try_emplace(node, now).first->second;
  if (now - since >= 2 * kSilenceOfRival)
    return Fail(RivalError("another compute node is the writer"));
  TakeAnswer(node, absl::UnavailableError("it has just heard from a writer"), now);
}

bool Opening::HasHeardRival(const protocol::NodeStatus& status, Instant now) const {
  const std::optional<Candidacy>& candidacy = options_.recovery.candidacy;
  if (!candidacy || now - started_at_ < candidacy->unopposed_for) return false;
  if (recovery_ && recovery_->epoch() != VolumeEpoch()) return false;
  return std::ranges::any_of(status.segments, [](const protocol::SegmentStatus& segment) {
    return segment.commit_silence.has_value() && segment.writer_silence < kSilenceOfRival;
  });
}

void Opening::TakeAnswer(const std::string& node, const absl::StatusOr<protocol::NodeStatus>& reply,
                         Instant now) {
  asked_.erase(node);
  if (reply.ok()) NoteGroups(reply->segments.size());
  if (reply.ok() && !AsksAll(now)) AskNamedMembers(*reply);
  if (recovery_) {
    recovery_->NodeAnswered(node, reply, now);
    return FollowRecovery(now);
  }
  if (reply.ok()) {
    answers_[node] = *reply;
    failures_.erase(node);
  } else {
    answers_.erase(node);
    failures_[node] = reply.status();
  }
  if (phase_ == Phase::kWaiting) Decide(now);
}

void Opening::NoteGroups(size_t count) {
  has_many_groups_ |= count > options_.recovery.max_eager_groups;
}

FoundingVerdict Opening::Verdict() const {
  if (!is_pinned()) return DecideFounding(options_.membership, answers_, options_.fresh);
  return DecidePinned({.id = options_.pinned,
                       .nodes = Nodes(),
                       .founders = options_.membership,
                       .has_other_regions = options_.recovery.region.has_value()},
                      answers_, options_.fresh);
}

void Opening::Decide(Instant now) {
  FoundingVerdict verdict = Verdict();
  why_ = std::move(verdict.why);
  switch (verdict.kind) {
    case FoundingVerdict::Kind::kWait:
      return;
    case FoundingVerdict::Kind::kRefuse:
      return Fail(std::move(verdict.error));
    case FoundingVerdict::Kind::kRecover:
      // A few answers more, so that a node with another volume's directory is noticed now.
      if (!is_pinned() && answers_.size() < quorum::kWriteQuorum && !asked_.empty()) return;
      volume_ = verdict.volume;
      if (const auto& adoption = options_.recovery.adoption;
          adoption && adoption->claim && adoption->claim->descriptor.volume != volume_) {
        return Fail(absl::FailedPreconditionError(
            Text("the storage nodes hold volume ", FormatVolumeId(volume_), ", the other region ",
                 FormatVolumeId(adoption->claim->descriptor.volume),
                 ": start them with empty data directories to follow that region")));
      }
      return StartRecovery(now);
    case FoundingVerdict::Kind::kCreate:
      volume_ = verdict.volume;
      phase_ = Phase::kCreating;
      creating_ = static_cast<int>(verdict.requests.size());
      creation_failed_ = false;
      NoteGroups(verdict.requests.size() / quorum::kMembers);
      for (NodeCreateRequest& request : verdict.requests) {
        duties_.push_back(CreateSegment{std::move(request.node), std::move(request.request)});
      }
  }
}

void Opening::SegmentCreated(const std::string& node,
                             const absl::StatusOr<protocol::SegmentStatus>& reply, Instant now) {
  if (phase_ != Phase::kCreating) return;
  --creating_;
  if (!reply.ok()) {
    if (reply.status().code() == absl::StatusCode::kAborted) {
      return Fail(absl::FailedPreconditionError(
          Text("storage node ", node,
               " refuses the new volume's segment: ", View(reply.status().message()))));
    }
    creation_failed_ = true;
    why_ = Text("storage node ", node,
                " has not created its segment: ", View(reply.status().message()));
  }
  if (creating_ > 0) return;
  if (!creation_failed_) return StartRecovery(now);
  // Whatever was created is found again by asking: the next verdict asks for the rest.
  phase_ = Phase::kWaiting;
  answers_.clear();
  next_ask_ = now + options_.retry_interval;
}

void Opening::StartRecovery(Instant now) {
  phase_ = Phase::kRecovering;
  recovery_ = std::make_unique<Recovery>(volume_, options_.writer, Nodes(), options_.recovery);
  recovery_->Start(now);
  // The status of many segments is large, so it is not requested a second time.
  for (auto& [node, status] : std::exchange(answers_, {})) {
    if (has_many_groups_ && !status.segments.empty()) {
      recovery_->NodeAnswered(node, std::move(status), now);
    }
  }
  FollowRecovery(now);
}

void Opening::EpochRaised(MemberAddress member,
                          const absl::StatusOr<protocol::SegmentStatus>& reply, Instant now,
                          std::optional<uint64_t> round) {
  if (!recovery_) return;
  recovery_->EpochRaised(member, reply, now, round);
  FollowRecovery(now);
}

void Opening::LogRead(MemberAddress member, const absl::StatusOr<protocol::ReadLogReply>& reply,
                      Instant now) {
  if (!recovery_) return;
  recovery_->LogRead(member, reply, now);
  FollowRecovery(now);
}

void Opening::BatchAcked(MemberAddress member, const protocol::AppendAck& ack, Instant now) {
  if (!recovery_) return;
  recovery_->BatchAcked(member, ack, now);
  FollowRecovery(now);
}

void Opening::CopyCreated(const Recovery::CreateSegment& duty, const absl::Status& outcome,
                          Instant now) {
  recovery_->SegmentCreated(duty, outcome, now);
  FollowRecovery(now);
}

void Opening::Tick(Instant now) {
  if (phase_ == Phase::kFailed) return;
  if (recovery_) {
    recovery_->Tick(now);
    FollowRecovery(now);
  } else if (phase_ == Phase::kWaiting && now >= next_ask_) {
    AskAll(now);
  }
}

void Opening::FollowRecovery(Instant now) {
  for (Recovery::Duty& duty : recovery_->TakeDuties()) {
    if (auto* ask = std::get_if<Recovery::AskNode>(&duty)) {
      if (!MayAsk(ask->node, now)) continue;
      if (has_many_groups_ && !asked_.insert(ask->node).second) continue;
      duties_.push_back(AskNode{std::move(ask->node)});
    } else if (auto* raise = std::get_if<Recovery::RaiseEpoch>(&duty)) {
      duties_.push_back(RaiseEpoch{recovery_->NodeOf(raise->member), std::move(*raise)});
    } else if (auto* read = std::get_if<Recovery::ReadLog>(&duty)) {
      duties_.push_back(ReadLog{recovery_->NodeOf(read->member), std::move(*read)});
    } else if (auto* send = std::get_if<Recovery::SendBatch>(&duty)) {
      duties_.push_back(SendBatch{recovery_->NodeOf(send->member), std::move(*send)});
    } else if (auto* create = std::get_if<Recovery::CreateSegment>(&duty)) {
      duties_.push_back(CreateCopy{recovery_->NodeOf(create->member), std::move(*create)});
    }
  }
  if (phase_ != Phase::kRecovering) return;
  if (recovery_->phase() == Recovery::Phase::kOpen) phase_ = Phase::kOpen;
  if (recovery_->phase() == Recovery::Phase::kFailed) Fail(recovery_->error());
}

void Opening::Fail(absl::Status error) {
  phase_ = Phase::kFailed;
  error_ = std::move(error);
}

std::vector<Opening::Duty> Opening::TakeDuties() { return std::exchange(duties_, {}); }

std::string Opening::DescribeFailure() const {
  for (const volume::Member& member : options_.membership.members) {
    const auto failure = failures_.find(member.node);
    if (failure == failures_.end()) continue;
    return Text(" (", member.node, ": ", View(failure->second.message()), ")");
  }
  if (!is_pinned() || failures_.empty()) return "";
  return Text(" (", failures_.begin()->first, ": ", failures_.begin()->second.message(), ")");
}

std::string Opening::Describe() const {
  switch (phase_) {
    case Phase::kWaiting:
      return why_.empty() ? "asking the storage nodes what they hold" : why_ + DescribeFailure();
    case Phase::kCreating:
      return Text("creating volume ", FormatVolumeId(volume_), ": ", creating_, " segments to go");
    case Phase::kRecovering:
      return recovery_->Describe();
    case Phase::kOpen:
      return "open";
    case Phase::kFailed:
      return std::string(error_.message());
  }
  return "";
}

const RecoveredVolume& Opening::result() const {
  SEXTANT_CHECK(phase_ == Phase::kOpen);
  return recovery_->result();
}

std::optional<quorum::Slot> Opening::SlotOf(const std::string& node, PgId pg) const {
  return recovery_ ? recovery_->SlotOf(node, pg) : std::nullopt;
}

}  // namespace sextant::compute

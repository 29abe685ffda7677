// See recovery.h. This file chooses the variant, and ordinary_recovery.cc has the steps.
#include "common/recovery/recovery.h"

#include <utility>

#include "common/recovery/mirror_start.h"
#include "common/recovery/region_promotion.h"
#include "common/recovery/repair.h"

namespace sextant::compute {
namespace {

template <typename Steps>
std::unique_ptr<OrdinaryRecovery> StepsOfWriter(VolumeId volume, WriterId writer,
                                                const std::vector<std::string>& nodes,
                                                const Recovery::Options& options) {
  if (!options.takes_region) return std::make_unique<Steps>(volume, writer, nodes, options);
  return std::make_unique<Promoting<Steps>>(volume, writer, nodes, options);
}

}  // namespace

Recovery::Recovery(VolumeId volume, WriterId writer, std::vector<std::string> nodes,
                   Options options) {
  if (options.adoption) {
    steps_ = std::make_unique<MirrorStart>(volume, writer, std::move(nodes), std::move(options));
  } else if (options.lost.empty() && !options.accepts_loss_after) {
    steps_ = StepsOfWriter<OrdinaryRecovery>(volume, writer, nodes, options);
  } else {
    // A repair hears every node anyway, and a rival could not open the volume in its place.
    options.follows_moves = false;
    options.max_attempts_if_large = options.max_attempts;
    steps_ = options.accepts_loss_after
                 ? StepsOfWriter<LastResortRecovery>(volume, writer, nodes, options)
                 : StepsOfWriter<RepairRecovery>(volume, writer, nodes, options);
  }
}

Recovery::Recovery(Recovery&&) noexcept = default;
Recovery& Recovery::operator=(Recovery&&) noexcept = default;
Recovery::~Recovery() = default;

void Recovery::Start(Instant now) { steps_->Pursue(now); }
void Recovery::SetNodes(std::vector<std::string> nodes) { steps_->SetNodes(std::move(nodes)); }
void Recovery::NodeAnswered(const std::string& node,
                            const absl::StatusOr<protocol::NodeStatus>& reply, Instant now) {
  steps_->NodeAnswered(node, reply, now);
}
void Recovery::EpochRaised(MemberAddress member,
                           const absl::StatusOr<protocol::SegmentStatus>& reply, Instant now,
                           std::optional<uint64_t> round) {
  steps_->EpochRaised(member, reply, now, round);
}
void Recovery::LogRead(MemberAddress member, const absl::StatusOr<protocol::ReadLogReply>& reply,
                       Instant now) {
  steps_->LogRead(member, reply, now);
}
void Recovery::BatchAcked(MemberAddress member, const protocol::AppendAck& ack, Instant now) {
  steps_->BatchAcked(member, ack, now);
}
void Recovery::SegmentCreated(const CreateSegment& duty, const absl::Status& outcome, Instant now) {
  steps_->SegmentCreated(duty, outcome, now);
}
void Recovery::Tick(Instant now) { steps_->Tick(now); }
std::vector<Recovery::Duty> Recovery::TakeDuties() { return steps_->TakeDuties(); }

Recovery::Phase Recovery::phase() const { return steps_->phase(); }
VolumeEpoch Recovery::epoch() const { return steps_->epoch(); }
const std::string& Recovery::NodeOf(MemberAddress member) const { return steps_->NodeOf(member); }
std::optional<quorum::Slot> Recovery::SlotOf(const std::string& node, PgId pg) const {
  return steps_->SlotOf(node, pg);
}
std::string Recovery::Describe() const { return steps_->Describe(); }
const RecoveredVolume& Recovery::result() const { return steps_->result(); }
const absl::Status& Recovery::error() const { return steps_->error(); }

}  // namespace sextant::compute

// See inflict.h.
#include "fault/cluster/inflict.h"

#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "fault/cluster/bit_flips.h"
#include "fault/cluster/file_damage.h"

namespace sextant::fault {
namespace {

constexpr absl::Duration kWholeTimeout = absl::Seconds(120);
constexpr absl::Duration kEndTimeout = absl::Seconds(120);

absl::Status RestorePower(const Step& step, FaultCluster* cluster) {
  RETURN_IF_ERROR(cluster->RestorePower(step.targets, step.seed));
  return cluster->Start(step.targets);
}

absl::Status KillDisks(const Step& step, FaultCluster* cluster) {
  for (const std::string& node : step.targets) {
    cluster->ExpectEnd(node);
    RETURN_IF_ERROR(cluster->disks().CutPower(node));
  }
  return absl::OkStatus();
}

// They must end by themselves before they are started again.
absl::Status AwaitEnds(const Step& step, FaultCluster* cluster) {
  for (const std::string& node : step.targets) {
    RETURN_IF_ERROR(cluster->AwaitExit(node, kEndTimeout));
  }
  return absl::OkStatus();
}

absl::Status StartWithFailpoint(const Step& step, FaultCluster* cluster) {
  RETURN_IF_ERROR(cluster->Kill(step.targets));
  // It may end at its failpoint before its ports are open.
  (void)cluster->Start(step.targets, {"--failpoint", step.failpoint});
  for (const std::string& node : step.targets) cluster->ExpectEnd(node);
  return absl::OkStatus();
}

absl::Status DamageAndStart(const Step& step, FaultCluster* cluster) {
  RETURN_IF_ERROR(cluster->Kill(step.targets));
  Prng prng(step.seed);
  for (const std::string& node : step.targets) {
    const std::string folder = cluster->DataFolder(node);
    RETURN_IF_ERROR(step.fault == Fault::kFlipBits ? FlipBits(folder, &prng).status()
                                                   : DamageTables(folder, &prng));
  }
  return cluster->Start(step.targets);
}

absl::Status RestartInTurn(const Step& step, FaultCluster* cluster) {
  for (const std::string& node : step.targets) {
    RETURN_IF_ERROR(cluster->Stop(node));
    RETURN_IF_ERROR(cluster->Start({node}));
    RETURN_IF_ERROR(cluster->AwaitWhole(kWholeTimeout, /*idle=*/false));
  }
  return absl::OkStatus();
}

absl::Status TakeOver(const Step& step, FaultCluster* cluster) {
  RETURN_IF_ERROR(cluster->Pause(step.targets));
  return cluster->TakeOver();
}

absl::Status KillAndPromote(const Step& step, FaultCluster* cluster) {
  RETURN_IF_ERROR(cluster->Kill(step.targets));
  return cluster->Promote(step.others);
}

}  // namespace

std::optional<LinkFault> LinkFaultOf(const Step& step) {
  switch (step.fault) {
    case Fault::kPartition:
      return LinkFault{.there = {.is_stalled = true}, .back = {.is_stalled = true}};
    case Fault::kPartitionOneWay:
      return LinkFault{.there = {.is_stalled = true}};
    case Fault::kCutLinks:
      return LinkFault{.is_cut = true};
    case Fault::kSlowLinks:
      return LinkFault{.there = {.delay = step.delay}, .back = {.delay = step.delay}};
    default:
      return std::nullopt;
  }
}

absl::Status Inflict(const Step& step, FaultCluster* cluster) {
  switch (step.fault) {
    case Fault::kKill:
      return cluster->Kill(step.targets);
    case Fault::kRestart:
      return RestartInTurn(step, cluster);
    case Fault::kPause:
      return cluster->Pause(step.targets);
    case Fault::kTakeOver:
      return TakeOver(step, cluster);
    case Fault::kPromote:
      return KillAndPromote(step, cluster);
    case Fault::kSucceed:
      return cluster->AwaitSuccessor(step.targets);
    case Fault::kPartition:
    case Fault::kPartitionOneWay:
    case Fault::kCutLinks:
    case Fault::kSlowLinks:
      return cluster->SetLinks(step.targets, step.others, *LinkFaultOf(step));
    case Fault::kFillDisk:
      for (const std::string& node : step.targets) {
        RETURN_IF_ERROR(cluster->disks().FillUp(node, step.left));
      }
      return absl::OkStatus();
    case Fault::kDiskDies:
      return KillDisks(step, cluster);
    case Fault::kPowerLoss:
      return cluster->CutPower(step.targets, /*disks=*/step.targets);
    case Fault::kSlowDisk:
      RETURN_IF_ERROR(cluster->Kill(step.targets));
      return cluster->Start(step.targets, {"--failpoint", step.failpoint});
    case Fault::kFlipBits:
    case Fault::kDamageTables:
      return DamageAndStart(step, cluster);
    case Fault::kFailpoint:
      return StartWithFailpoint(step, cluster);
    case Fault::kSilenceChannels:
    case Fault::kHangDisk:
    case Fault::kStopThread:
    case Fault::kStepClock:
      return cluster->InflictInside(step);
    case Fault::kMoveWriting:
    case Fault::kForceWriting:
    case Fault::kFillAnew:
    case Fault::kSetRoute:
      break;
  }
  return absl::InternalError("this cluster is not a region");
}

absl::Status Mend(const Step& step, FaultCluster* cluster) {
  switch (step.fault) {
    case Fault::kKill:
    case Fault::kPromote:
      return cluster->Start(step.targets);
    case Fault::kPause:
    case Fault::kTakeOver:
      return cluster->Resume(step.targets);
    case Fault::kPartition:
    case Fault::kPartitionOneWay:
    case Fault::kCutLinks:
    case Fault::kSlowLinks:
      return cluster->SetLinks(step.targets, step.others, {});
    case Fault::kFillDisk:
      for (const std::string& node : step.targets) {
        RETURN_IF_ERROR(cluster->disks().GiveBack(node));
      }
      return absl::OkStatus();
    case Fault::kDiskDies:
      RETURN_IF_ERROR(AwaitEnds(step, cluster));
      return RestorePower(step, cluster);
    case Fault::kPowerLoss:
      return RestorePower(step, cluster);
    case Fault::kSlowDisk:
      RETURN_IF_ERROR(cluster->Kill(step.targets));
      return cluster->Start(step.targets);
    case Fault::kFailpoint:
      RETURN_IF_ERROR(AwaitEnds(step, cluster));
      return cluster->Start(step.targets);
    case Fault::kSilenceChannels:
    case Fault::kHangDisk:
    case Fault::kStopThread:
    case Fault::kStepClock:
      return cluster->MendInside(step);
    case Fault::kSucceed:
    case Fault::kRestart:
    case Fault::kFlipBits:
    case Fault::kDamageTables:
    case Fault::kMoveWriting:
    case Fault::kForceWriting:
    case Fault::kFillAnew:
    case Fault::kSetRoute:
      break;
  }
  return absl::OkStatus();
}

std::string Describe(const Step& step) {
  const char* const between = step.fault == Fault::kSucceed ? " or " : " ";
  std::string text = Text(NameOf(step.fault), " ", absl::StrJoin(step.targets, between));
  if (LinkFaultOf(step).has_value())
    text += Text(" from ", std::string(absl::StrJoin(step.others, " ")));
  if (step.fault == Fault::kPromote) {
    text += Text(", promote ", std::string(absl::StrJoin(step.others, " or ")));
  }
  if (!step.failpoint.empty()) text += Text(" at ", step.failpoint);
  if (!step.thread.empty()) text += Text(", ", step.thread);
  if (step.delay != absl::ZeroDuration()) text += Text(" by ", absl::FormatDuration(step.delay));
  return text;
}

}  // namespace sextant::fault

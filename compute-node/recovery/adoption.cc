// See adoption.h.
#include "compute-node/recovery/adoption.h"

#include <algorithm>
#include <span>
#include <utility>

#include "absl/strings/cord.h"
#include "common/base/text.h"
#include "common/volume/mirror_claim.h"

namespace sextant::compute {
namespace {

constexpr char kDutyPayload[] = "sextant/region-duty";
constexpr char kMirrors[] = "mirrors";
constexpr char kWrites[] = "writes";

absl::Status WroteItself(const Discovery::Found& found, VolumeEpoch other) {
  return absl::FailedPreconditionError(Text(
      "this region wrote by itself, up to lsn ", found.known_vdl,
      ", when another one began to with epoch ", other,
      ": it may have commits that the other lacks. Save what is needed of them, then start its "
      "storage nodes with empty data directories: they are filled from the other region"));
}

}  // namespace

RegionDuty DutyOf(const absl::Status& error) {
  const auto duty = error.GetPayload(kDutyPayload);
  if (!duty.has_value()) return RegionDuty::kNone;
  return *duty == kMirrors ? RegionDuty::kMirrors : RegionDuty::kWrites;
}

absl::Status WithDuty(absl::Status error, RegionDuty duty) {
  error.SetPayload(kDutyPayload, absl::Cord(duty == RegionDuty::kMirrors ? kMirrors : kWrites));
  return error;
}

absl::StatusOr<Claimed> Adopt(const Adoption& adoption, const Discovery::Found& found) {
  const bool is_mirror = volume::IsMirror(found.writer);
  const bool is_new = found.highest_epoch == VolumeEpoch();
  const auto& claim = adoption.claim;
  if (!claim) {
    if (is_mirror) return Claimed{found.highest_epoch, found.writer, found.truncations};
    return WithDuty(absl::FailedPreconditionError("this region writes by itself"),
                    RegionDuty::kWrites);
  }
  // At one epoch the other region keeps the log of this one.
  if (found.highest_epoch > claim->epoch || (found.highest_epoch == claim->epoch && !is_mirror)) {
    absl::Status newer = absl::FailedPreconditionError(
        Text("this region has epoch ", found.highest_epoch, ", the other one only ", claim->epoch));
    return is_mirror ? newer : WithDuty(std::move(newer), RegionDuty::kWrites);
  }
  if (!is_mirror && !is_new && !adoption.is_handover) return WroteItself(found, claim->epoch);
  const size_t known = found.truncations.size();
  if (known > claim->truncations.size() ||
      !std::ranges::equal(found.truncations, std::span(claim->truncations).first(known))) {
    return WroteItself(found, claim->epoch);
  }
  return Claimed{claim->epoch, volume::MirrorOf(claim->writer), claim->truncations};
}

absl::StatusOr<VolumeEpoch> NextEpoch(const Discovery::Found& found, VolumeEpoch at_least,
                                      bool takes_region) {
  const VolumeEpoch highest = std::max(at_least, found.highest_epoch);
  if (!volume::IsMirror(found.writer)) return highest.Next();
  if (takes_region) return VolumeEpoch((highest.value() / 1000 + 1) * 1000);
  return WithDuty(
      absl::FailedPreconditionError(
          "these storage nodes keep the log of another region, which writes: tell this "
          "node of its compute nodes with --other-region, or let this region write with "
          "`sextant region promote`"),
      RegionDuty::kMirrors);
}

}  // namespace sextant::compute

// See adoption.h.
#include "common/recovery/adoption.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"
#include "common/base/text.h"
#include "common/volume/mirror_claim.h"

namespace sextant::compute {
namespace {

constexpr char kDutyPayload[] = "sextant/region-duty";
constexpr char kReplacedByPayload[] = "sextant/replaced-by";

// 0: there is no such payload.
uint64_t NumberInPayload(const absl::Status& error, const char* payload) {
  const auto text = error.GetPayload(payload);
  uint64_t number = 0;
  return text.has_value() && absl::SimpleAtoi(std::string(*text), &number) ? number : 0;
}

// Two nodes can store different marks at once. The one that is refused moves a block on.
Claimed MarkAsReplaced(const Discovery::Found& found, const volume::Replacement& replacement,
                       VolumeEpoch refused) {
  const WriterId mark = volume::MarkOf(replacement);
  const bool repeats = found.writer == mark && found.highest_epoch > refused;
  return {repeats ? found.highest_epoch : volume::EpochOfMark(found.highest_epoch), mark,
          found.truncations};
}

// Whether the other region's log continues the one that these segments have.
bool IsContinuedBy(const protocol::VolumeClaim& claim, const Discovery::Found& found, Lsn shown) {
  const size_t known = found.truncations.size();
  return known <= claim.truncations.size() &&
         std::ranges::equal(found.truncations, std::span(claim.truncations).first(known)) &&
         std::max(found.known_vdl, shown) <= LastCommonLsn(found.truncations, claim.truncations);
}

}  // namespace

RegionDuty DutyOf(const absl::Status& error) {
  return static_cast<RegionDuty>(NumberInPayload(error, kDutyPayload));
}

absl::Status WithDuty(absl::Status error, RegionDuty duty) {
  error.SetPayload(kDutyPayload, absl::Cord(std::to_string(static_cast<int>(duty))));
  return error;
}

absl::Status ReplacedError(const volume::Replacement& replacement) {
  absl::Status error = absl::FailedPreconditionError(
      Text(replacement.wrote ? "this region wrote by itself when another one was promoted"
                             : "this region was ahead of the one that was promoted",
           " with epoch ", replacement.by,
           ". It may have commits that the other lacks, and serves nothing. `sextant region "
           "rejoin` exports or discards them and makes it follow again"));
  error.SetPayload(kReplacedByPayload, absl::Cord(ToString(replacement.by)));
  return WithDuty(std::move(error), RegionDuty::kReplaced);
}

VolumeEpoch ReplacedBy(const absl::Status& error) {
  return VolumeEpoch(NumberInPayload(error, kReplacedByPayload));
}

Lsn LastCommonLsn(const std::vector<volume::Truncation>& one,
                  const std::vector<volume::Truncation>& other) {
  auto [in_one, in_other] = std::ranges::mismatch(one, other);
  Lsn common(UINT64_MAX);
  for (; in_one != one.end(); ++in_one) common = std::min(common, in_one->vdl);
  for (; in_other != other.end(); ++in_other) common = std::min(common, in_other->vdl);
  return common;
}

absl::StatusOr<Claimed> Adopt(const Adoption& adoption, const Discovery::Found& found,
                              VolumeEpoch refused) {
  const volume::RegionClaim newest = adoption.heard.Of(found.descriptor.volume);
  // A mark may be on a few segments only, so it is stored again.
  if (const auto stored = volume::ReplacementOf(found.writer)) {
    const bool is_news =
        newest.epoch > stored->by && !volume::IsSameBlock(newest.epoch, stored->by);
    return MarkAsReplaced(found, {is_news ? newest.epoch : stored->by, stored->wrote}, refused);
  }
  const bool is_mirror = volume::IsMirror(found.writer);
  const bool wrote = !is_mirror && found.highest_epoch != VolumeEpoch() && !adoption.is_handover;
  if (wrote && newest > volume::RegionClaim{found.highest_epoch, adoption.region}) {
    return MarkAsReplaced(found, {newest.epoch, wrote}, refused);
  }
  const auto& claim = adoption.claim;
  if (!claim) {
    if (is_mirror) return Claimed{found.highest_epoch, found.writer, found.truncations};
    return WithDuty(absl::FailedPreconditionError("this region is the primary"),
                    RegionDuty::kWrites);
  }
  // At one epoch the other region keeps the log of this one.
  if (found.highest_epoch > claim->epoch || (found.highest_epoch == claim->epoch && !is_mirror)) {
    absl::Status newer = absl::FailedPreconditionError(
        Text("this region has epoch ", found.highest_epoch, ", the other one only ", claim->epoch));
    return is_mirror ? newer : WithDuty(std::move(newer), RegionDuty::kWrites);
  }
  if (wrote || !IsContinuedBy(*claim, found, adoption.shown)) {
    return MarkAsReplaced(found, {claim->epoch, wrote}, refused);
  }
  return Claimed{claim->epoch, volume::MirrorOf(claim->writer), claim->truncations};
}

absl::StatusOr<VolumeEpoch> NextEpoch(const Discovery::Found& found, VolumeEpoch at_least,
                                      bool takes_region,
                                      std::optional<volume::RegionNumber> region) {
  const std::optional<volume::Replacement> replaced = volume::ReplacementOf(found.writer);
  const VolumeEpoch highest =
      std::max({at_least, found.highest_epoch, replaced ? replaced->by : VolumeEpoch()});
  const bool writes = !replaced && !volume::IsMirror(found.writer);
  if (takes_region && (!writes || !volume::IsSameBlock(highest, found.highest_epoch))) {
    return volume::FirstEpochOfRegion(highest, region.value_or(volume::RegionNumber()));
  }
  if (writes) return region ? volume::NextEpochOfRegion(highest, *region) : highest.Next();
  if (replaced) return ReplacedError(*replaced);
  return WithDuty(absl::FailedPreconditionError(
                      "these storage nodes belong to a region that follows another one: name the "
                      "primary region's compute nodes with --other-region, or make this region the "
                      "primary with `sextant region promote`"),
                  RegionDuty::kMirrors);
}

}  // namespace sextant::compute

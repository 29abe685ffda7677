// See region_claim.h.
#include "common/volume/region_claim.h"

#include <algorithm>
#include <bitset>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/base/text.h"

namespace sextant::volume {
namespace {

constexpr uint64_t kBlockEpochs = 1000;
constexpr uint64_t kRoundEpochs = kBlockEpochs * kMaxRegions;
// The rest of a block is left to a handover and to the mark.
constexpr uint64_t kWriterEpochs = 990;

constexpr uint64_t kReplacedWriter = uint64_t{0x7265706c} << 32;  // "repl"
constexpr uint64_t kReplacedMirror = uint64_t{0x61686564} << 32;  // "ahed"

absl::StatusOr<VolumeEpoch> BlockAfter(VolumeEpoch highest, uint64_t rounds, RegionNumber region) {
  const uint64_t round = highest.value() / kRoundEpochs + rounds;
  if (round >= kMaxVolumeEpoch.value() / kRoundEpochs) {
    return absl::OutOfRangeError(
        Text("no epoch is left above ", highest,
             ": export the database with `sextant volume export` and import it into a new volume"));
  }
  return VolumeEpoch(round * kRoundEpochs + region.value() * kBlockEpochs);
}

}  // namespace

RegionNumber NumberOfRegion(const std::string& name, std::set<std::string> others) {
  others.insert(name);
  SEXTANT_CHECK(others.size() <= kMaxRegions);
  const auto preferred = [](const std::string& region) { return Crc32c(region) % kMaxRegions; };
  // First choices are served first, so a collision moves no region that is not part of it.
  std::bitset<kMaxRegions> taken;
  std::set<std::string> displaced;
  for (const std::string& region : others) {
    if (taken[preferred(region)]) displaced.insert(region);
    taken[preferred(region)] = true;
  }
  for (const std::string& region : displaced) {
    uint32_t number = preferred(region);
    while (taken[number]) number = (number + 1) % kMaxRegions;
    if (region == name) return RegionNumber(number);
    taken[number] = true;
  }
  return RegionNumber(preferred(name));
}

absl::StatusOr<VolumeEpoch> FirstEpochOfRegion(VolumeEpoch highest, RegionNumber region) {
  return BlockAfter(highest, 2, region);
}

VolumeEpoch AboveUnheardPromotion(VolumeEpoch highest) { return highest + 2 * kRoundEpochs; }

absl::StatusOr<VolumeEpoch> NextEpochOfRegion(VolumeEpoch highest, RegionNumber region) {
  if (highest.value() % kBlockEpochs + 1 < kWriterEpochs) return highest.Next();
  return BlockAfter(highest, 1, region);
}

bool IsSameBlock(VolumeEpoch one, VolumeEpoch other) {
  return one.value() / kBlockEpochs == other.value() / kBlockEpochs;
}

void NewestClaims::Learn(VolumeId volume, const RegionClaim& claim) {
  if (claim > Of(volume)) claims_[volume] = claim;
}

RegionClaim NewestClaims::Of(VolumeId volume) const {
  const auto found = claims_.find(volume);
  return found == claims_.end() ? RegionClaim() : found->second;
}

bool NewestClaims::MayRead(VolumeId volume, const RegionClaim& claim) const {
  if (volume == VolumeId() && claim.epoch == VolumeEpoch()) {
    // The node has not opened its volume, and may open it under a claim from before a promotion.
    return std::ranges::all_of(claims_, [](const auto& newest) {
      return IsSameBlock(newest.second.epoch, VolumeEpoch());
    });
  }
  const RegionClaim newest = Of(volume);
  if (claim >= newest) return true;
  const bool is_rival =
      !claim.writer.empty() && !newest.writer.empty() && claim.writer != newest.writer;
  return IsSameBlock(claim.epoch, newest.epoch) && !is_rival;
}

WriterId MarkOf(const Replacement& replacement) {
  return WriterId((replacement.wrote ? kReplacedWriter : kReplacedMirror) |
                  std::min(replacement.by, kMaxVolumeEpoch).value());
}

std::optional<Replacement> ReplacementOf(WriterId writer) {
  const VolumeEpoch by(writer.value() & kMaxVolumeEpoch.value());
  const uint64_t mark = writer.value() - by.value();
  if (mark != kReplacedWriter && mark != kReplacedMirror) return std::nullopt;
  return Replacement{.by = by, .wrote = mark == kReplacedWriter};
}

VolumeEpoch EpochOfMark(VolumeEpoch highest) {
  return VolumeEpoch((highest.Next().value() / kBlockEpochs + 1) * kBlockEpochs - 1);
}

}  // namespace sextant::volume

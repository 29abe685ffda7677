// The order of claims between regions, and the mark of a region that was replaced. Core.
//
// Epochs come in blocks of 1,000, and 100 blocks make a round. Each region owns one block of every
// round, so two regions never claim the same epoch, and the epoch alone says which claim is newer.
// Epoch 207,003 is the fourth epoch of region 7 in round 2. The region that created the volume
// starts in block 0 of round 0 (docs/design/regions.md).
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "common/base/ids.h"

namespace sextant::volume {

inline constexpr uint32_t kMaxRegions = 100;
// A membership epoch has 32 bits for the volume epoch.
inline constexpr VolumeEpoch kMaxVolumeEpoch{UINT32_MAX};

// Which block of each round a region owns; below kMaxRegions.
using RegionNumber = StrongInt<struct RegionNumberTag, uint32_t>;

// The number comes from a checksum of the name, so it stays when other regions are added. Names
// with the same checksum get the next free numbers. `others`: at most kMaxRegions - 1.
RegionNumber NumberOfRegion(const std::string& name, std::set<std::string> others);

// The epoch of a promotion. It leaves out a whole round, so it stays above the old primary even if
// that one fills its block and moves to the next round. OUT_OF_RANGE: the epochs are used up.
absl::StatusOr<VolumeEpoch> FirstEpochOfRegion(VolumeEpoch highest, RegionNumber region);
// What a forced promotion must exceed. The lost region may have made a planned promotion that this
// one has not heard of, and the operator's later decision must win.
VolumeEpoch AboveUnheardPromotion(VolumeEpoch highest);
// The epoch of the next writer in the same region: one higher, unless the block is full.
absl::StatusOr<VolumeEpoch> NextEpochOfRegion(VolumeEpoch highest, RegionNumber region);

// What a compute node shows of the volume's newest writer.
struct RegionClaim {
  VolumeEpoch epoch;
  // The region, if the node is that writer. It breaks ties between regions that were promoted by a
  // release without blocks.
  std::string writer = {};

  auto operator<=>(const RegionClaim&) const = default;
};

// The newest claim that a client or a router has heard of, for each volume. It never goes back.
class NewestClaims {
 public:
  void Learn(VolumeId volume, const RegionClaim& claim);
  RegionClaim Of(VolumeId volume) const;
  const std::map<VolumeId, RegionClaim>& all() const { return claims_; }

  bool MayWrite(VolumeId volume, const RegionClaim& claim) const { return claim >= Of(volume); }
  // A node that lags behind a failover still shows the right history. One that has missed a
  // promotion may show commits that the promotion has lost.
  bool MayRead(VolumeId volume, const RegionClaim& claim) const;

 private:
  std::map<VolumeId, RegionClaim> claims_;
};

// Whether no promotion lies between two epochs.
bool IsSameBlock(VolumeEpoch one, VolumeEpoch other);

// Why a region must neither write nor follow. Its segments store this as the writer id of a claim.
struct Replacement {
  VolumeEpoch by;      // the newer claim of another region
  bool wrote = false;  // false: the region followed, and got further than the promoted one

  bool operator==(const Replacement&) const = default;
};
WriterId MarkOf(const Replacement& replacement);
std::optional<Replacement> ReplacementOf(WriterId writer);
// The epoch of that claim: the last one of a block. It fences every writer of the region, and no
// writer or mirror of any region uses it.
VolumeEpoch EpochOfMark(VolumeEpoch highest);

}  // namespace sextant::volume

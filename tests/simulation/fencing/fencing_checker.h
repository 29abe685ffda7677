// FencingChecker: the rules between regions whose histories diverge. It judges by what nodes open,
// hear and acknowledge, and uses none of the product's rules for the order of claims.
//
//   F1  No epoch is opened twice, in any region.
//   F2  A writer that was told of a higher epoch acknowledges no commit that it begins afterwards.
//       Nor does any node of a region that has reported itself replaced, until it is promoted.
//   F3  An edge that has seen a promotion sends no later query to a node under an older one.
//   F4  A rejoin that claims to lose nothing loses no acknowledged commit.
//   F5  At the end all regions have the same pages (fencing_run.h).
#pragma once

#include <array>
#include <map>
#include <vector>

#include "common/protocol/redo_messages.h"
#include "common/recovery/recovery.h"
#include "tests/simulation/engine/sim.h"

namespace sextant::simulation {

inline constexpr size_t kFencedRegions = 3;
inline constexpr std::array<const char*, kFencedRegions> kRegionNames = {"eu", "us", "ap"};

class FencingChecker {
 public:
  explicit FencingChecker(Sim* sim) : sim_(*sim) {}

  void Opened(size_t region, const compute::RecoveredVolume& volume);
  // `by`: the epoch that the node names.
  void ReportedReplaced(size_t region, VolumeEpoch by);
  // The operator overrules what the region has learned.
  void Promoted(size_t region) { is_replaced_[region] = false; }
  void Emptied(size_t region);
  bool IsReplaced(size_t region) const { return is_replaced_[region]; }

  struct Commit {
    size_t region = 0;
    VolumeEpoch epoch;
    Lsn lsn;
    // When it was begun:
    bool was_replaced = false;
    VolumeEpoch heard;  // the highest epoch that its node had been told of
  };
  void Acked(const Commit& commit);

  // The first epoch of the promotion that `epoch` belongs to.
  VolumeEpoch PromotionOf(VolumeEpoch epoch) const;
  // `floor`: the newest promotion that the edge had seen when it sent this query.
  void EdgeAnswered(VolumeEpoch floor, VolumeEpoch epoch);
  // The rejoin of `region` is said to lose nothing.
  void CheckNothingLost(size_t region, const protocol::VolumeClaim& primary);

  VolumeEpoch highest_opened() const { return openings_.rbegin()->first; }

 private:
  struct Opening {
    size_t region = 0;
    VolumeEpoch promotion;
  };

  Sim& sim_;
  std::map<VolumeEpoch, Opening> openings_;
  std::array<bool, kFencedRegions> is_replaced_{};
  std::array<std::vector<Commit>, kFencedRegions> acked_;
};

}  // namespace sextant::simulation

// See fencing_checker.h.
#include "tests/simulation/fencing/fencing_checker.h"

#include <algorithm>

namespace sextant::simulation {

void FencingChecker::Opened(size_t region, const compute::RecoveredVolume& volume) {
  ++sim_.report.recoveries;
  sim_.Tell(kRegionNames[region], " opens epoch ", volume.epoch, " at VDL ", volume.vdl);
  // No run has so many failovers in a row.
  constexpr uint64_t kFailovers = 500;
  Opening opening{region, volume.epoch};
  for (const volume::Truncation& earlier : volume.truncations) {
    const auto parent = openings_.find(earlier.epoch);
    if (parent != openings_.end() && parent->second.region == region &&
        volume.epoch - earlier.epoch < kFailovers) {
      opening.promotion = parent->second.promotion;
    }
  }
  const auto [known, is_new] = openings_.emplace(volume.epoch, opening);
  if (is_new) return;
  sim_.Violate("F1", "epoch ", volume.epoch, " is opened in ", kRegionNames[region], " and in ",
               kRegionNames[known->second.region]);
}

void FencingChecker::ReportedReplaced(size_t region, VolumeEpoch by) {
  if (IsReplaced(region)) return;
  sim_.Tell(kRegionNames[region], " is replaced by epoch ", by);
  sim_.Count(Rare::kRegionReplaced);
  is_replaced_[region] = true;
}

void FencingChecker::Emptied(size_t region) {
  is_replaced_[region] = false;
  acked_[region].clear();
}

void FencingChecker::Acked(const Commit& commit) {
  ++sim_.report.commits_acked;
  acked_[commit.region].push_back(commit);
  if (commit.was_replaced && IsReplaced(commit.region)) {
    sim_.Violate("F2", kRegionNames[commit.region], " was replaced, and acknowledges LSN ",
                 commit.lsn, " in epoch ", commit.epoch);
  } else if (commit.heard > commit.epoch) {
    sim_.Violate("F2", "a writer in ", kRegionNames[commit.region], " had heard of epoch ",
                 commit.heard, ", and acknowledges LSN ", commit.lsn, " in epoch ", commit.epoch);
  }
}

VolumeEpoch FencingChecker::PromotionOf(VolumeEpoch epoch) const {
  const auto opening = openings_.find(epoch);
  return opening == openings_.end() ? epoch : opening->second.promotion;
}

void FencingChecker::EdgeAnswered(VolumeEpoch floor, VolumeEpoch epoch) {
  if (PromotionOf(epoch) >= floor) return;
  sim_.Violate("F3", "an edge had seen epoch ", floor, ", and was answered in epoch ", epoch);
}

void FencingChecker::CheckNothingLost(size_t region, const protocol::VolumeClaim& primary) {
  for (const Commit& commit : acked_[region]) {
    const auto own =
        std::ranges::find(primary.truncations, commit.epoch, &volume::Truncation::epoch);
    const bool is_kept =
        own != primary.truncations.end() &&
        std::all_of(std::next(own), primary.truncations.end(),
                    [&](const volume::Truncation& later) { return commit.lsn <= later.vdl; });
    if (is_kept) continue;
    return sim_.Violate("F4", "the rejoin of ", kRegionNames[region], " destroys LSN ", commit.lsn,
                        " of epoch ", commit.epoch, " without saying so");
  }
}

}  // namespace sextant::simulation

// See admission.h.
#include "backup/archive/admission.h"

#include <algorithm>
#include <map>

#include "common/volume/region_claim.h"

namespace sextant::backup {
namespace {

using Extents = std::map<TimelineId, TimelineExtent>;

// A copy shares its earlier timelines with the original, so only later ones prove ownership.
bool IsOfOriginal(const Extents& timelines, const Lineage& lineage) {
  if (lineage.copied_at == VolumeEpoch()) return false;
  return std::ranges::none_of(lineage.timelines, [&](TimelineId timeline) {
    return timeline.epoch >= lineage.copied_at && timelines.contains(timeline);
  });
}

// A region that was promoted without knowing of a higher claim is the operator's latest choice. If
// the region with the higher claim still runs, it takes the archive back.
bool IsJustPromoted(const Extents& timelines, const Applicant& applicant) {
  const TimelineId self = applicant.history.timeline;
  const auto is_here = [self](VolumeEpoch epoch) { return volume::IsSameBlock(epoch, self.epoch); };
  const auto is_predecessor = [&](TimelineId each) { return each != self && is_here(each.epoch); };
  return !applicant.has_joined && !is_here(VolumeEpoch(1)) &&
         std::ranges::none_of(applicant.lineage.timelines, is_predecessor) &&
         std::ranges::none_of(timelines,
                              [&](const auto& each) { return is_here(each.first.epoch); });
}

// Within one region no failover and no repair loses an archived commit.
Admission AdmitInSameRegion(const Extents& timelines, TimelineId owner,
                            const std::optional<History>& current, const Applicant& applicant) {
  const History& history = applicant.history;
  // A real successor would have fenced the applicant, so this one runs on cloned disks.
  if (current && current->EndOf(history.timeline)) return Admission::kJoin;
  const auto own = timelines.find(history.timeline);
  if (own != timelines.end() && own->second.has_history) return Admission::kDiverged;
  std::optional<Lsn> end = history.EndOf(owner);
  // The `backup start` of a release without timelines erases the lineage.
  const bool is_erased = std::ranges::all_of(
      applicant.lineage.timelines, [&](TimelineId each) { return each == history.timeline; });
  if (!end && is_erased) end = history.EndOf({.epoch = owner.epoch});
  const bool is_ancestor = end && *end != kEndless && timelines.at(owner).last <= *end;
  return is_ancestor ? Admission::kJoin : Admission::kDiverged;
}

}  // namespace

Admission Admit(const ArchiveCatalog& all, const std::optional<History>& current,
                const Applicant& applicant) {
  const TimelineId self = applicant.history.timeline;
  const bool has_owner = !all.histories.empty();
  if (has_owner && all.histories.back().timeline == self) return Admission::kJoin;
  const Extents timelines = TimelinesIn(all);
  if (timelines.empty() || (applicant.takes_over && !applicant.has_joined)) return Admission::kJoin;
  if (IsOfOriginal(timelines, applicant.lineage)) return Admission::kCopy;
  const TimelineId owner = has_owner ? all.histories.back().timeline : timelines.rbegin()->first;
  if (volume::IsSameBlock(owner.epoch, self.epoch)) {
    return has_owner ? AdmitInSameRegion(timelines, owner, current, applicant) : Admission::kJoin;
  }
  const bool may_join = owner.epoch < self.epoch || IsJustPromoted(timelines, applicant);
  return may_join ? Admission::kJoin : Admission::kReplaced;
}

}  // namespace sextant::backup

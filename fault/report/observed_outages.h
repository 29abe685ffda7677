// ObservedOutages: the evidence of faults that somebody else injects, from the writer's status.
// Pure.
//
// An outage counts from the first answer that shows it to the last request that found it, so no
// commit before or after it is taken for one during it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "fault/report/verdict.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::fault {

class ObservedOutages {
 public:
  // `zone` is expected to fail, unless it is empty.
  explicit ObservedOutages(std::string zone) : zone_(std::move(zone)) {}

  void Observe(const v1::ComputeStatus& writer, Nanos asked, Nanos answered);
  // Whether enough commits have succeeded without the zone.
  bool IsSurvived(const std::vector<Sample>& samples) const;
  bool has_lost_quorum() const { return of_quorum_.longest.to > 0; }
  void AddTo(Evidence* evidence, Round* round) const;

 private:
  struct Outage {
    Nanos since = kNever;  // while it lasts
    Period longest;        // It is empty until two polls in a row have shown the outage.
    void Observe(bool holds, Nanos asked, Nanos answered);
  };

  std::string zone_;
  Outage of_zone_, of_quorum_;
  std::optional<uint64_t> connected_epoch_;  // of the first writer, or the last that had a quorum
};

}  // namespace sextant::fault

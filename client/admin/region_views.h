// What the regions of a database do, by what their compute nodes say.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/rpc/status_wire.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::admin {

// Of the node that writes or keeps the log, else of any.
struct RegionView {
  std::string name;
  std::string address;                      // may name the node (common/base/node_address.h)
  v1::ComputeStatus status;                 // without a role: none answers
  std::string silence = "does not answer";  // what is said of the region then
  absl::Status refusal;                     // of a node of it that withheld its status
  // The newest claim that any region has shown, if a promotion has left this region behind.
  uint64_t outdated_by = 0;
  // Its segments say that another region has replaced it.
  bool is_replaced() const { return status.replaced_by() != 0; }
  bool writes() const { return rpc::IsOpenAs(status, RoleKind::kWriter) && outdated_by == 0; }
  bool mirrors() const { return rpc::IsOpenAs(status, RoleKind::kMirror); }
};
using RegionViews = std::map<std::string, RegionView>;

// Asks those at `addresses`, and whoever they know in other regions. UNAVAILABLE: none answers.
// If all that answer withhold their status, the error is their refusal.
absl::StatusOr<RegionViews> PollRegions(std::vector<std::string> addresses);

// The same of one that has answered, from `address`.
void AddToViews(const std::string& address, const v1::ComputeStatus& status, RegionViews* views);

// The highest epoch that a region writes under, follows, or was replaced by.
uint64_t HighestEpoch(const RegionViews& views);

// The refusal of a node in any region; OK: there is none.
absl::Status FirstRefusal(const RegionViews& views);

// "writes", "follows eu", "is replaced"
std::string DoesWhat(const RegionView& view);

}  // namespace sextant::admin

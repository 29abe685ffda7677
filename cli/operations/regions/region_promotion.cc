// See region_promotion.h.
#include "cli/operations/regions/region_promotion.h"

#include <iostream>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "cli/operations/regions/region_list.h"
#include "client/admin/compute_client.h"
#include "client/admin/region_promotion.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/run/deadline.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

// A region whose writer has too low an epoch hands over first, so that it can be promoted again.
absl::Status EndOutdatedWriter(const std::vector<std::string>& addresses,
                               const RegionFlagsOfPromote& flags, run::Deadline deadline) {
  bool has_asked = false;
  for (run::Poll poll(deadline, absl::Milliseconds(20)); poll.Next();) {
    ASSIGN_OR_RETURN(admin::RegionViews views, admin::PollRegions(addresses));
    const admin::RegionView& view = views[flags.region];
    const bool is_low = view.outdated_by != 0 || view.status.epoch() <= flags.above_epoch;
    if (rpc::RoleOf(view.status) != RoleKind::kWriter || !is_low) return absl::OkStatus();
    if (!rpc::IsOpen(view.status) && !has_asked) return absl::OkStatus();
    if (!std::exchange(has_asked, true))
      RETURN_IF_ERROR(admin::HandOver(view.address, admin::kControlTimeout));
  }
  return absl::UnavailableError(Text("region ", flags.region, " has not handed over yet"));
}

}  // namespace

absl::StatusOr<admin::RegionView> MakeRegionPrimary(const GlobalOptions& options,
                                                    const RegionFlagsOfPromote& flags) {
  const absl::Time begin = absl::Now();
  ASSIGN_OR_RETURN(const std::vector<std::string> addresses, AddressesInRegions(options));
  const run::Deadline deadline = begin + absl::Milliseconds(flags.timeout_ms);
  if (flags.force) RETURN_IF_ERROR(EndOutdatedWriter(addresses, flags, deadline));
  const auto say = [](const std::string& line) { std::cerr << line << "\n"; };
  return admin::PromoteRegion(addresses, {.region = flags.region,
                                          .is_forced = flags.force,
                                          .above_epoch = flags.above_epoch,
                                          .deadline = deadline,
                                          .say = say});
}

}  // namespace sextant::cli

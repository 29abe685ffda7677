// Whether a region is fit to take over from the one that writes. A planned promotion asks this
// before it stops the writer.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/admin/region_views.h"
#include "common/run/deadline.h"

namespace sextant::admin {

// Why the mirror with this status could not open its volume for writing; empty: it could.
// `silent`: its storage nodes that do not answer, whatever the mirror still believes of them.
std::string WhyNotWritable(const v1::ComputeStatus& mirror, const std::set<std::string>& silent);

// Waits until the mirror of `target` is writable and has everything through `vdl`, in `epoch` or a
// later one. FAILED_PRECONDITION with the cause: it has made no progress for `patience`.
// UNAVAILABLE: it still makes progress at `deadline`.
struct CatchUp {
  uint64_t epoch = 0, vdl = 0;
  absl::Duration patience;
  run::Deadline deadline;
  std::function<void(const std::string&)> say;  // progress, for people
};
absl::Status AwaitCaughtUp(const RegionView& target, const CatchUp& goal);

}  // namespace sextant::admin

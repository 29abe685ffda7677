// Replaces a member of a protection group, or undoes that.
#pragma once

#include "absl/status/status.h"
#include "cli/command/context.h"
#include "client/admin/compute_client.h"

namespace sextant::cli {

struct SegmentFlags {
  admin::SegmentReplacement replacement;
  bool wait = false;
  int timeout_ms = 600'000;
};

// Returns when the writer has accepted the change, or with `flags.wait` when it is over.
absl::Status ChangeSegment(const GlobalOptions& options, const SegmentFlags& flags, bool is_undo);

}  // namespace sextant::cli

// How a replacement of a member has ended, judged by what the writer or mirror reports.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "client/admin/compute_client.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::admin {

// The slot that a replacement of `node` would take away. Empty: it is no member.
std::optional<uint32_t> SlotToReplace(const v1::PgProgress& pg, const std::string& node);

// OK if a change that is over has ended as requested, FAILED_PRECONDITION otherwise. `slot`: what
// SlotToReplace said before the request. Only the slot shows whether a node has replaced itself.
absl::Status CheckOutcome(const v1::PgProgress& pg, const SegmentReplacement& wish, bool is_undo,
                          std::optional<uint32_t> slot);

}  // namespace sextant::admin

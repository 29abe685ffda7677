// Asks compute nodes to change something: a segment to be replaced, a node to lead.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/log/lsn.h"
#include "common/run/deadline.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::admin {

// For a writer that has to ask its storage nodes first.
inline constexpr absl::Duration kControlTimeout = absl::Seconds(10);

struct SegmentReplacement {
  uint32_t pg = 0;
  std::string from;
  std::string to;
  bool hold = false;
  std::optional<MembershipEpoch> expected;  // the request is ABORTED if the group has another
};

// Of the first endpoint that answers. Errors as WriterVolume::ReplaceSegment and UndoReplacement
// say.
absl::Status ReplaceSegment(const std::vector<std::string>& endpoints,
                            const SegmentReplacement& replacement, absl::Duration timeout);
absl::Status UndoReplace(const std::vector<std::string>& endpoints, uint32_t pg,
                         const std::string& from, absl::Duration timeout,
                         std::optional<MembershipEpoch> expected = std::nullopt);

// One step of a repair at `endpoint`; see RepairVolume in compute.proto.
absl::StatusOr<v1::RepairVolumeResponse> RepairVolume(
    const std::string& endpoint, const std::vector<std::string>& lost, absl::Duration timeout,
    std::optional<Lsn> accept_loss_after = std::nullopt);

// Which of the nodes that answered and do not lead shows most: the one to promote. In the
// traditional path that with the longest synced relay log. Null: there is none.
std::optional<size_t> MostAdvanced(const std::vector<absl::StatusOr<v1::ComputeStatus>>& answers);
bool IsPromotable(const v1::ComputeStatus& status);

// Asks the node at `endpoint` to lead; what it becomes, and what may be lost by it. Asking again
// repeats nothing. `is_forced`: a binlog replica leads even where something may be lost.
// `authorization`: of the user for whom it is asked (common/auth/authorization.h); empty: the
// process's. `above_epoch`: a region claims a higher one.
absl::StatusOr<v1::PromoteResponse> Promote(const std::string& endpoint, bool is_forced,
                                            absl::Duration timeout,
                                            const std::string& authorization = "",
                                            uint64_t above_epoch = 0);

// Until the node is what it was asked to become ("writer"), and open. UNAVAILABLE: not by then.
absl::Status WaitUntilLeads(const std::string& address, const std::string& role,
                            run::Deadline deadline);
// The same for any of several roles; the one that it has.
absl::StatusOr<std::string> WaitUntilOpenAs(const std::string& address,
                                            const std::set<std::string>& roles,
                                            run::Deadline deadline);

// The writer of that epoch finishes its commits and becomes a reader. Returns when it is one.
// DEADLINE_EXCEEDED: it is not yet.
absl::Status StepDown(const std::string& endpoint, VolumeEpoch epoch, absl::Duration timeout);

// The region of the writer at `endpoint` ceases to write. Returns when that is under way.
absl::Status HandOver(const std::string& endpoint, absl::Duration timeout);

}  // namespace sextant::admin

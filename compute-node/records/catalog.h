// The record logs of a volume, by name. Core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "compute-node/records/log_space.h"
#include "compute-node/records/record_log.h"

namespace sextant::records {

// NOT_FOUND: there is no such log.
absl::StatusOr<RecordLog> FindLog(LogSpace* space, std::string_view name);

// A promoted region or a restored volume may lack the newest terms, and must not give them out
// again. The first has a higher epoch, and the second another id.
struct TermSource {
  VolumeId volume;
  VolumeEpoch epoch;
};

// Creates the log if it is missing, and gives it a new term. ALREADY_EXISTS: it is shared.
absl::StatusOr<RecordLog> OpenLog(LogSpace* space, std::string_view name, TermSource source);

struct OpenCondition {
  uint64_t replaces = 0;  // the term that the log must have; 0: it must be missing
  uint64_t opener = 0;    // a random number, which a repetition of the call has too
};
// A repetition changes nothing. ABORTED: the log has another term.
absl::StatusOr<RecordLog> OpenLogIf(LogSpace* space, std::string_view name, TermSource source,
                                    OpenCondition condition);

// Creates the log as a shared one if it is missing, and returns the id of a new producer.
// ALREADY_EXISTS: the log is not shared.
absl::StatusOr<uint64_t> JoinLog(LogSpace* space, std::string_view name, TermSource source,
                                 uint64_t random);

// It is no error if there is no such log.
absl::Status DeleteLog(LogSpace* space, std::string_view name);

// The logs of the buckets from `*bucket` on, until there are at least `count`. Moves `*bucket` past
// them, to kBuckets at the end.
absl::StatusOr<std::vector<RecordLog>> ListLogs(LogSpace* space, uint64_t* bucket, size_t count);

}  // namespace sextant::records

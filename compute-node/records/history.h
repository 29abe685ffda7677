// History: which writer of the volume has appended which records of one log. Core.
//
// A forced promotion or a restore can lose the end of a log, and other records then take those
// positions. They come from another writer, so two logs are equal as far as their runs are. A
// consumer keeps the last runs that it has read as a token, and presents it with its position.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "compute-node/records/format.h"
#include "compute-node/records/log_space.h"

namespace sextant::records {

class History {
 public:
  static absl::StatusOr<History> Load(LogSpace* space, Extent home, const Head& head);
  // Begins a run at the end of the log, unless the last one is this writer's. The caller stores
  // the head.
  static absl::Status Continue(LogSpace* space, Extent home, uint64_t writer, Head* head);

  // Whether the log has exactly the loaded runs. TokenAt is then valid for newer records too.
  bool HasRunsOf(const Head& head) const {
    return head.last_run == last_run_ && head.writer == runs_.back().writer;
  }
  // The token for the records before `position`. It is never empty.
  std::string TokenAt(uint64_t position) const;
  // The first position at which this log lacks the record that the token stands for, if that is
  // below `position`. It is 0 if they have no run in common. An empty token stands for any records.
  absl::StatusOr<std::optional<uint64_t>> FindDivergence(std::string_view token,
                                                         uint64_t position) const;

 private:
  uint64_t CommonEnd(const std::vector<Run>& theirs) const;

  std::vector<Run> runs_;  // the oldest first
  uint64_t last_run_ = 0;  // as in Head
  uint64_t end_ = 0;       // of the last run
};

}  // namespace sextant::records

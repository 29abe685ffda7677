// RewriteTask: ends the node for a new start a while after something damaged was met that only the
// next opening of the store can mend, so that no person has to.
//
// Until then reads go to other members and compaction may meet the damage, too. Nodes that met
// damage at the same moment, by a scrub that began with the cluster, do not all leave at once: each
// draws when. Internal to server/; runs on the upkeep thread.
#pragma once

#include <functional>
#include <optional>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "storage-node/server/upkeep_runner.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

class RewriteTask : public UpkeepTask {
 public:
  // `end` is called once, between half and one and a half of `after` from when it was met.
  RewriteTask(absl::Duration after, const SegmentStore* store,
              std::function<void(absl::Status)> end)
      : after_(after), store_(store), end_(std::move(end)) {}

  Step Work(Instant now, Shift* shift) override;

 private:
  const absl::Duration after_;
  const SegmentStore* const store_;
  const std::function<void(absl::Status)> end_;
  std::optional<Instant> due_;
  bool has_ended_ = false;
};

}  // namespace sextant::storage

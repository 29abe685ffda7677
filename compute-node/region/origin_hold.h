// OriginHold: makes the other region keep its log while this one copies pages and catches up.
//
// Nothing becomes durable here during a copy, and the mirror buffers only so much. Without the
// hold, a long copy would find the log after it collected, and would begin again for ever.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/log/lsn.h"
#include "compute-node/region/other_regions.h"

namespace sextant::server {

class OriginHold {
 public:
  // What the mirror sees of its open volume.
  struct Observed {
    Lsn vdl;
    uint64_t work = 0;  // changes while the storage nodes make progress
    bool is_serving = false;
    Lsn origin_vdl;
  };

  explicit OriginHold(const std::string& region);

  // Before the claim is read at whose VDL a copy begins.
  void HoldNewest(OriginLog* log);
  // Every few seconds. Progress renews the hold, and it ends when the region has caught up.
  void Step(OriginLog* log, const Observed& observed);
  // The next step sees a volume that was opened again.
  void NoteReopened();

  // The time since the last progress; nullopt: none was seen.
  std::optional<absl::Duration> SinceProgress() const;

 private:
  void Hold(OriginLog* log, std::optional<Lsn> lsn, bool renews);

  const std::string work_;
  mutable std::mutex mutex_;  // of what follows
  std::shared_ptr<void> hold_;
  std::optional<Observed> last_;
  std::optional<Instant> progressed_at_;
  bool has_caught_up_ = false;
};

}  // namespace sextant::server

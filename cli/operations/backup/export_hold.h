// ExportHold: makes a running writer keep the point that an export reads from the storage nodes.
//
// The export needs no compute node, so it goes on without the hold if none answers.
#pragma once

#include <atomic>
#include <memory>

#include "cli/command/context.h"
#include "client/volume.h"
#include "common/run/periodic_task.h"

namespace sextant::cli {

class ExportHold {
 public:
  // Holds the newest commit. An export that begins afterwards reads at it, or above.
  explicit ExportHold(const GlobalOptions& options);

  // From any thread. It never waits for the writer.
  void NoteProgress() { has_progressed_ = true; }

 private:
  std::unique_ptr<client::ReadPoint> point_;
  std::atomic<bool> has_progressed_ = false;
  run::PeriodicTask renewer_;  // last: uses the above
};

}  // namespace sextant::cli

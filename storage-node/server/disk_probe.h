// DiskProbe syncs one block in the data directory every few seconds, so that the watchdog finds a
// hung disk on an idle node too. Its file has no name, so nothing is left in the directory.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "common/file/file.h"
#include "common/run/periodic_task.h"

namespace sextant::storage {

class DiskProbe {
 public:
  explicit DiskProbe(const std::string& directory);

 private:
  absl::Status SyncBlock();

  const std::string directory_;
  file::File file_;
  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace sextant::storage

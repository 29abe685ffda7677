// See disk_probe.h.
#include "storage-node/server/disk_probe.h"

#include "common/base/status.h"
#include "common/file/scratch.h"
#include "common/run/watchdog.h"

namespace sextant::storage {
namespace {

constexpr absl::Duration kDiskProbeInterval = absl::Seconds(2);
constexpr size_t kDiskProbeBytes = 4096;

}  // namespace

DiskProbe::DiskProbe(const std::string& directory) : directory_(directory) {
  task_.Start("disk-probe", [this] {
    SyncBlock().IgnoreError();  // a disk that answers does not hang, and the store handles errors
    return kDiskProbeInterval;
  });
}

absl::Status DiskProbe::SyncBlock() {
  const run::Watched watched(run::Task::kDisk);
  if (!file_.is_open()) {
    ASSIGN_OR_RETURN(file_, file::OpenScratch(directory_));
  }
  RETURN_IF_ERROR(file_.WriteAt(0, std::string(kDiskProbeBytes, 'p')));
  return file_.Sync();
}

}  // namespace sextant::storage

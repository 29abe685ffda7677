// VolumeBackend: what VolumeService works on while this node is the writer, or a reader. Internal
// to server/.
#pragma once

#include <atomic>
#include <functional>
#include <optional>

#include "absl/time/time.h"
#include "common/run/clock.h"
#include "compute-node/service/attachment.h"
#include "compute-node/service/client_read_points.h"
#include "compute-node/service/engine_pages.h"
#include "compute-node/service/open_calls.h"
#include "compute-node/volume/mtr_appender.h"
#include "compute-node/volume/write_lock.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::compute {
class ReaderVolume;
}  // namespace sextant::compute

namespace sextant::server {

class ConsumerKeeper;

struct VolumeServiceOptions {
  absl::Duration commit_timeout = absl::Seconds(10);  // where a request names none
  int max_appends_per_stream = 4096;  // not yet answered; then the stream is read no further
  int max_paced_streams = 64;  // for consumers, and as many for operations; each has a thread
  bool is_mirror = false;      // the log is a copy of another region's
};

struct VolumeBackend {
  // Both outlive the backend.
  VolumeBackend(compute::WriterVolume* volume, compute::WriteLock* write_lock,
                VolumeServiceOptions options)
      : volume(*volume), writer(volume), options(options) {
    appender.emplace(volume, write_lock, run::Random64());
  }
  // Of a reader; outlives the backend.
  VolumeBackend(compute::ServedVolume* volume, VolumeServiceOptions options)
      : volume(*volume), options(options) {}

  compute::ServedVolume& volume;
  compute::WriterVolume* const writer = nullptr;  // null on a reader
  compute::ReaderVolume* reader = nullptr;        // null on the writer
  ConsumerKeeper* keeper = nullptr;               // null on a reader
  std::optional<compute::MtrAppender> appender;   // not on a reader
  const VolumeServiceOptions options;
  ClientReadPoints read_points{&volume, writer};
  EnginePages engine_pages{&volume};
  // Returns when the streams of all users who are revoked by now have been told to end. Blocks.
  std::function<absl::Status()> await_users = absl::OkStatus;
  OpenCalls calls;  // streams of every kind
  // Consumers may wait for days, and must not keep out a backup or another region.
  std::atomic<int> consumer_streams{0};   // tails and binlogs
  std::atomic<int> operation_streams{0};  // scans, and the tails of nodes
};

using VolumeUse = Attachment<VolumeBackend>::Use;

}  // namespace sextant::server

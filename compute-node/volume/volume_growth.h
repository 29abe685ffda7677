// VolumeGrowth: publishes the protection groups that the writer adds (writer/growth.h), and keeps
// the callers that wait for a page beyond the volume's end.
//
// Thread-safety: the volume's mutex guards its state. The number of groups is also read without.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/volume/storage_streams.h"
#include "compute-node/volume/writer_state.h"

namespace sextant::compute {

class VolumeGrowth {
 public:
  // A wait that is over. The caller runs `done` after it has released the mutex.
  struct Answer {
    PageVolume::DurableCallback done;
    absl::Status status;
  };

  VolumeGrowth(WriterState* state, const StorageStreams* streams)
      : state_(*state), streams_(*streams) {}

  // --- Without the mutex.
  // Calls `done` once, on any thread; it must not block. OK: the volume holds the page, and has
  // grown for it if necessary. OUT_OF_RANGE: it never will. RESOURCE_EXHAUSTED: it did not within
  // `timeout`. Other errors are those of CheckOpen.
  void WhenGrown(PageNo page, absl::Duration timeout, PageVolume::DurableCallback done);
  // Only once the volume is open. Takes no lock.
  volume::Geometry geometry() const;
  // After the shutdown: answers all that still wait.
  void FailWaits();

  // --- With the mutex.
  void Open();
  // Publishes the groups that the writer has added since the last call.
  void Advance(std::vector<Answer>* answers);
  // Ends the waits that have their page, have timed out, or were overtaken by a fence.
  void EndWaits(std::vector<Answer>* answers);

 private:
  struct Wait {
    PageNo page;
    Instant deadline;
    PageVolume::DurableCallback done;
  };

  WriterState& state_;
  const StorageStreams& streams_;
  std::atomic<uint32_t> pg_count_{0};
  std::vector<Wait> waits_;               // in order of arrival
  Instant grows_since_ = Instant::Max();  // Max: no growth is under way
};

}  // namespace sextant::compute

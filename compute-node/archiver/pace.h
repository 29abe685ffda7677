// LeisurelyPace: how the background work of an archive gives way to commits.
#pragma once

#include <algorithm>
#include <functional>
#include <utility>

#include "backup/restore/replay.h"
#include "common/run/clock.h"
#include "common/run/thread.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::backup {

// While commits come in, it works half of the time. `goes_on`: an error ends the work. `tell`, if
// there is one, hears of the bytes that are done.
inline Pace LeisurelyPace(const compute::WriterVolume& volume,
                          std::function<absl::Status()> goes_on,
                          std::function<void(uint64_t)> tell) {
  return [&volume, goes_on = std::move(goes_on), tell = std::move(tell), last = run::Now(),
          head = volume.head(), done = uint64_t{0}](uint64_t bytes) mutable {
    constexpr absl::Duration kLongestPause = absl::Seconds(1);
    done += bytes;
    tell(done);
    if (volume.head() != head) run::Pause(std::min(run::Now() - last, kLongestPause));
    head = volume.head();
    last = run::Now();
    return goes_on();
  };
}

}  // namespace sextant::backup

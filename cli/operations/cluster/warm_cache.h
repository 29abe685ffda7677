// The wait for a reader's cache before a planned promotion.
#pragma once

#include <iostream>
#include <string>

#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "client/admin/discovery.h"
#include "client/admin/status_client.h"
#include "common/run/clock.h"
#include "common/run/poll.h"

namespace sextant::cli {

// A reader warms only while the writer commits and lists its pages, so an outage ends the wait.
inline void AwaitWarmCache(const std::string& reader, absl::Duration timeout) {
  constexpr absl::Duration kLineInterval = absl::Seconds(2);
  Instant line_at = run::Now() + kLineInterval;
  for (run::Poll poll(timeout, absl::Milliseconds(100)); poll.Next();) {
    const absl::StatusOr<v1::ComputeStatus> status = admin::AskEachWhileLate({reader})[0].status;
    if (!status.ok() || !status->reader().is_warming()) return;
    if (run::Now() < line_at) continue;
    line_at = run::Now() + kLineInterval;
    std::cerr << absl::StrFormat("waiting for the cache of %s: %.0f %% warm\n", status->node(),
                                 100 * status->reader().warm_share());
  }
  std::cerr << "the cache is not warm yet, so the new writer will be slower at first\n";
}

}  // namespace sextant::cli

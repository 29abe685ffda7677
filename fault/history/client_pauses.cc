// See client_pauses.h.
#include "fault/history/client_pauses.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"

namespace sextant::fault {

absl::Duration LongestPauseOf(const ClientCommits& client, Nanos began, Nanos now) {
  Nanos last = began, longest = 0;
  for (const Nanos at : client.acknowledged)
    longest = std::max(longest, at - std::exchange(last, at));
  return absl::Nanoseconds(std::max(longest, now - last));
}

std::vector<Anomaly> CheckClientPauses(const std::vector<ClientCommits>& clients, Nanos began,
                                       Nanos now, absl::Duration limit) {
  std::vector<Anomaly> anomalies;
  for (const ClientCommits& client : clients) {
    const absl::Duration pause = LongestPauseOf(client, began, now);
    if (pause <= limit) continue;
    anomalies.push_back(
        {"client-pause", Text("no commit through ", client.kind, " for ", pause / absl::Seconds(1),
                              " s; last error: ", client.last_error)});
  }
  return anomalies;
}

bool HaveAllWritten(const std::vector<ClientCommits>& clients, Nanos since, uint64_t row_bytes,
                    uint64_t bytes) {
  uint64_t written = 0;
  for (const auto& [kind, acknowledged, error] : clients) {
    // The first of these commits may have begun earlier.
    const auto commits = acknowledged.end() - std::ranges::upper_bound(acknowledged, since) - 1;
    if (commits <= 0) return false;
    written += static_cast<uint64_t>(commits) * row_bytes;
  }
  return written > bytes;
}

}  // namespace sextant::fault

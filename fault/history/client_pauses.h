// The rule for a fault that the cluster tolerates: while four members of each group and one compute
// node are healthy, every kind of client commits again within 15 s. Core.
//
// Unlike in liveness.h, neither an alert nor the commit of another client excuses a pause.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "fault/history/history.h"

namespace sextant::fault {

inline constexpr absl::Duration kLongestClientPause = absl::Seconds(15);
// A slow link adds its round trip so many times: for the polls, the recovery and the first commit.
inline constexpr int kRoundTripsOfTakeover = 16;

// The record of a client that sends one commit at a time.
struct ClientCommits {
  std::string kind;
  std::vector<Nanos> acknowledged;  // in order
  std::string last_error = "none";
};

absl::Duration LongestPauseOf(const ClientCommits& client, Nanos began, Nanos now);

// Returns one anomaly for each client that paused longer than `limit` between `began` and `now`.
std::vector<Anomaly> CheckClientPauses(const std::vector<ClientCommits>& clients, Nanos began,
                                       Nanos now, absl::Duration limit);

// Whether every client has a commit that began after `since`, and those commits, of `row_bytes`
// each, wrote more than `bytes`.
bool HaveAllWritten(const std::vector<ClientCommits>& clients, Nanos since, uint64_t row_bytes,
                    uint64_t bytes);

}  // namespace sextant::fault

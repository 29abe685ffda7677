// Latencies between the regions of one machine, or between the zones of one cluster. A relay
// process adds them. DIR/distances.json has the round-trip times, and the addresses of the relay.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/process/process.h"

namespace sextant::cli {

struct Latencies {
  // There and back, by both regions' names in order.
  std::map<std::pair<std::string, std::string>, absl::Duration> round_trips;
  absl::Duration jitter;  // a round trip takes up to this much longer
  ProcessId relay;
  // Where a region reaches a node of another one, by LinkName.
  std::map<std::string, std::string> links;

  absl::Duration Between(const std::string& a, const std::string& b) const;
  // `address`, or where the relay passes on to it.
  std::string Route(const std::string& from, const std::string& to, const std::string& node,
                    const std::string& address) const;
};

std::string LinkName(const std::string& from, const std::string& to, const std::string& node);

// "eu-us=80ms". INVALID_ARGUMENT: it is none, or not of two of `regions`.
absl::Status AddLatency(const std::string& text, const std::vector<std::string>& regions,
                        Latencies* latencies);

// Of the regions in `dir`; empty: there are none, and no relay.
absl::StatusOr<Latencies> LoadLatencies(const std::string& dir);
absl::Status SaveLatencies(const std::string& dir, const Latencies& latencies);

}  // namespace sextant::cli

// sextant-bench-relay HOST:PORT ROUND_TRIP: puts a network delay before a server. It prints its own
// port on loopback, and runs until its standard input is closed.
#include <iostream>
#include <limits>
#include <string>

#include "absl/time/time.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "local-cluster/relay.h"

namespace {

absl::Status Serve(const std::string& target, absl::Duration round_trip) {
  ASSIGN_OR_RETURN(const auto relay, sextant::fault::Relay::Start());
  ASSIGN_OR_RETURN(const int port, relay->AddLink("client", "server", target));
  const sextant::fault::Direction half{.delay = round_trip / 2};
  RETURN_IF_ERROR(relay->Set("client", "server", {.there = half, .back = half}));
  std::cout << port << '\n' << std::flush;
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
  return absl::OkStatus();
}

}  // namespace

int main(int argc, char** argv) {
  const auto round_trip = sextant::ParseDuration(argc == 3 ? argv[2] : "");
  if (!round_trip.has_value()) {
    std::cerr << "usage: sextant-bench-relay HOST:PORT ROUND_TRIP, as in 127.0.0.1:3306 1ms\n";
    return 2;
  }
  const absl::Status status = Serve(argv[1], *round_trip);
  if (!status.ok()) std::cerr << "sextant-bench-relay: " << status.message() << '\n';
  return status.ok() ? 0 : 1;
}

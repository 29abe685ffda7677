// See region_relay.h.
#include "cli/command/region_relay.h"

#include <signal.h>
#include <unistd.h>

#include <filesystem>
#include <utility>

#include "cli/cluster/latencies.h"
#include "cli/cluster/region_links.h"
#include "cli/cluster/regions.h"
#include "cli/cluster/relay.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(10);

// Before there are threads.
sigset_t BlockEnds() {
  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGTERM);
  sigaddset(&ends, SIGINT);
  sigprocmask(SIG_BLOCK, &ends, nullptr);
  return ends;
}

void AwaitEnd(const sigset_t& ends) {
  int signal = 0;
  sigwait(&ends, &signal);
}

}  // namespace

absl::Status EnsureRelay(const std::string& dir) {
  ASSIGN_OR_RETURN(Latencies latencies, LoadLatencies(dir));
  if (latencies.round_trips.empty() || StateOf(latencies.relay) == ProcessState::kRunning) {
    return absl::OkStatus();
  }
  std::error_code error;
  ASSIGN_OR_RETURN(latencies.relay,
                   Launch({.command = {std::filesystem::read_symlink("/proc/self/exe", error),
                                       "region", "relay", "--dir", dir},
                           .log_file = dir + "/relay.log"}));
  run::Poll poll(kPatience, absl::Milliseconds(10));
  while (poll.Next() && StateOf(latencies.relay) == ProcessState::kRunning) {
    ASSIGN_OR_RETURN(const Latencies now, LoadLatencies(dir));
    if (now.relay == latencies.relay) return absl::OkStatus();
  }
  return absl::UnavailableError(
      Text("the relay between the regions did not start: see ", dir, "/relay.log"));
}

void StopRelay(const std::string& dir) {
  const absl::StatusOr<Latencies> latencies = LoadLatencies(dir);
  if (latencies.ok() && Signal(latencies->relay, SIGTERM).ok()) {
    WaitForExit(latencies->relay, kPatience);
  }
}

absl::Status RunRelay(const std::string& dir) {
  const sigset_t ends = BlockEnds();
  ASSIGN_OR_RETURN(Latencies latencies, LoadLatencies(dir));
  ASSIGN_OR_RETURN(const std::vector<Region> regions, LoadRegions(dir));
  ASSIGN_OR_RETURN(const std::unique_ptr<fault::Relay> relay, fault::Relay::Start());
  RETURN_IF_ERROR(LinkRegions(regions, relay.get(), &latencies));
  const std::optional<ProcessStat> self = ReadProcessStat(getpid());
  latencies.relay = {getpid(), self ? self->start_time : 0};
  RETURN_IF_ERROR(SaveLatencies(dir, latencies));
  AwaitEnd(ends);
  return absl::OkStatus();
}

absl::Status RunRelay(const std::vector<std::string>& links, absl::Duration round_trip) {
  const sigset_t ends = BlockEnds();
  ASSIGN_OR_RETURN(const std::unique_ptr<fault::Relay> relay, fault::Relay::Start());
  const fault::Direction way{.delay = round_trip / 2};
  for (const std::string& link : links) {
    const size_t equals = link.find('=');
    if (equals == std::string::npos) {
      return absl::InvalidArgumentError(
          Text("--link ", link, " is not LISTEN=TARGET, such as 0.0.0.0:8010=127.0.0.1:7010"));
    }
    const std::string listen = link.substr(0, equals), target = link.substr(equals + 1);
    RETURN_IF_ERROR(relay->AddLink(listen, target, target, listen).status());
    RETURN_IF_ERROR(relay->Set(listen, target, {.there = way, .back = way}));
  }
  AwaitEnd(ends);
  return absl::OkStatus();
}

}  // namespace sextant::cli

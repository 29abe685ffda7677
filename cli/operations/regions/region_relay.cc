// See region_relay.h.
#include "cli/operations/regions/region_relay.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/run/poll.h"
#include "local-cluster/accounts.h"
#include "local-cluster/latencies.h"
#include "local-cluster/region_links.h"
#include "local-cluster/regions.h"
#include "local-cluster/relay.h"
#include "local-cluster/zone_latencies.h"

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

// The nodes exit when their folder is deleted, and the relay must not outlive them.
absl::Status AwaitEndOrRemoval(const sigset_t& ends, const std::string& dir) {
  ASSIGN_OR_RETURN(const file::File folder, file::File::Open(dir, O_RDONLY | O_DIRECTORY));
  const timespec pause = absl::ToTimespec(absl::Seconds(2));
  struct stat status {};
  while (sigtimedwait(&ends, nullptr, &pause) < 0) {
    if (::fstat(folder.fd(), &status) == 0 && status.st_nlink == 0) break;
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status EnsureRelay(const std::string& dir) {
  ASSIGN_OR_RETURN(Latencies latencies, LoadLatencies(dir));
  if (latencies.round_trips.empty() || StateOf(latencies.relay) == ProcessState::kRunning) {
    return absl::OkStatus();
  }
  std::error_code error;
  LaunchOptions launch{.command = {std::filesystem::read_symlink("/proc/self/exe", error), "region",
                                   "relay", "--dir", dir},
                       .log_file = dir + "/relay.log"};
  SetOwnerOnly(AdmitsOnlyOwner(dir), &launch);
  ASSIGN_OR_RETURN(latencies.relay, Launch(launch));
  run::Poll poll(kPatience, absl::Milliseconds(10));
  while (poll.Next() && StateOf(latencies.relay) == ProcessState::kRunning) {
    ASSIGN_OR_RETURN(const Latencies now, LoadLatencies(dir));
    if (now.relay == latencies.relay) return absl::OkStatus();
  }
  return absl::UnavailableError(
      Text("the relay that adds the latencies did not start: see ", dir, "/relay.log"));
}

void StopRelay(const std::string& dir) {
  const absl::StatusOr<Latencies> latencies = LoadLatencies(dir);
  if (latencies.ok() && Signal(latencies->relay, SIGTERM).ok()) {
    WaitForExit(latencies->relay, kPatience);
  }
}

absl::Status SetZoneLatencies(const LocalCluster& cluster, const Latencies& wanted) {
  ASSIGN_OR_RETURN(const Latencies old, LoadLatencies(cluster.dir()));
  if (old.round_trips == wanted.round_trips && old.jitter == wanted.jitter) return absl::OkStatus();
  if (!cluster.state().is_stopped()) {
    return absl::FailedPreconditionError(
        "the latency between zones cannot change while nodes run: run `sextant cluster down` "
        "first");
  }
  StopRelay(cluster.dir());
  return SaveLatencies(cluster.dir(), wanted);
}

absl::Status RunRelay(const std::string& dir) {
  const sigset_t ends = BlockEnds();
  ASSIGN_OR_RETURN(Latencies latencies, LoadLatencies(dir));
  ASSIGN_OR_RETURN(std::vector<Region> regions, LoadRegions(dir));
  if (regions.empty()) {
    ASSIGN_OR_RETURN(const ClusterState cluster, LoadState(dir));
    regions = ZonesOf(dir, cluster);
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<fault::Relay> relay, fault::Relay::Start());
  RETURN_IF_ERROR(LinkRegions(regions, relay.get(), &latencies));
  const std::optional<ProcessStat> self = ReadProcessStat(getpid());
  latencies.relay = {getpid(), self ? self->start_time : 0};
  RETURN_IF_ERROR(SaveLatencies(dir, latencies));
  return AwaitEndOrRemoval(ends, dir);
}

absl::Status RunRelay(const std::vector<std::string>& links, absl::Duration round_trip,
                      absl::Duration jitter) {
  const sigset_t ends = BlockEnds();
  ASSIGN_OR_RETURN(const std::unique_ptr<fault::Relay> relay, fault::Relay::Start());
  const fault::Direction way{.delay = round_trip / 2, .jitter = jitter / 2};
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
  int signal = 0;
  sigwait(&ends, &signal);
  return absl::OkStatus();
}

}  // namespace sextant::cli

// OriginLink: the log of another region, as a simulated mirror reaches it (server::OriginLog), and
// what the compute nodes over there offer for that.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "common/run/outcome.h"
#include "compute-node/region/other_regions.h"
#include "compute-node/volume/writer_volume.h"
#include "tests/simulation/network/network.h"

namespace sextant::simulation {

// A compute node, to those who keep its log in other regions. Each is called at the node.
struct OriginEndpoint {
  ProcessId process;
  std::function<v1::ComputeStatus()> describe;
  std::function<void(Network::Answer<protocol::VolumeClaim>)> claim;
  std::function<void(Lsn after, Network::Answer<v1::TailResponse>)> tail;
};

// The log above `after`, or none after a while. On a thread of the node's.
absl::StatusOr<v1::TailResponse> ReadTail(compute::WriterVolume* volume, Lsn after);

class OriginLink final : public server::OriginLog {
 public:
  // `misses`: reads of the log in a row that had no answer, over this link and those before it.
  OriginLink(Network* network, ProcessId self, OriginEndpoint origin, absl::Duration patience,
             int* misses)
      : network_(*network),
        self_(self),
        origin_(std::move(origin)),
        patience_(patience),
        misses_(*misses) {}

  // --- server::OriginLog
  absl::StatusOr<protocol::VolumeClaim> Claim() override;
  void Begin(Lsn after) override { after_ = after; }
  absl::StatusOr<v1::TailResponse> Next() override;
  void Cancel() override;

 private:
  Network& network_;
  const ProcessId self_;
  const OriginEndpoint origin_;
  const absl::Duration patience_;
  int& misses_;
  Lsn after_;
  bool is_cancelled_ = false;
};

}  // namespace sextant::simulation

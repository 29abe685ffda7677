// The other regions, as one that keeps their log sees them: whose is the newest, and that log as a
// stream. Blocking calls, from one thread; Cancel from any.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "common/log/lsn.h"
#include "common/protocol/redo_messages.h"
#include "common/volume/region_claim.h"
#include "compute-node/server/cluster_nodes.h"
#include "sextant/v1/compute.pb.h"
#include "sextant/v1/volume.pb.h"

namespace sextant::server {

// A node over there that has the volume open.
struct Origin {
  std::string region, address;
  bool writes = false;  // false: it keeps another region's log itself
  VolumeEpoch epoch;
  Lsn vdl;
};

// The one with the newest log; `answers` belong to `nodes`. nullopt: none writes, and none that
// keeps the log has more of it than (epoch, vdl).
std::optional<Origin> NewestOf(const std::vector<ComputeNodeAddress>& nodes,
                               const std::vector<absl::StatusOr<v1::ComputeStatus>>& answers,
                               VolumeEpoch epoch, Lsn vdl);

// Adds the claims that these nodes write under, follow, or were replaced by.
void LearnClaims(const std::vector<absl::StatusOr<v1::ComputeStatus>>& answers,
                 volume::NewestClaims* claims);

// Whether this region may begin to write, having everything through `vdl` under `epoch`: every
// other one keeps a log, and has no more of it. Regions that a promotion has left behind do not
// count. FAILED_PRECONDITION names the one that is in the way, UNAVAILABLE one that is about to
// say how much it has.
absl::Status CheckHandedOver(const std::vector<ComputeNodeAddress>& nodes,
                             const std::vector<absl::StatusOr<v1::ComputeStatus>>& answers, Lsn vdl,
                             VolumeEpoch epoch = {});

// The log of a region, as one that keeps it reads it.
class OriginLog {
 public:
  virtual ~OriginLog() = default;

  // What the volume is held by over there.
  virtual absl::StatusOr<protocol::VolumeClaim> Claim() = 0;
  // Everything durable above `after`, then live; ends what was begun before.
  virtual void Begin(Lsn after) = 0;
  // The next mini-transactions. OUT_OF_RANGE: the log that far back is no longer held.
  virtual absl::StatusOr<v1::TailResponse> Next() = 0;
  // Keeps the log above a commit, or above the newest, for as long as the result lives, even beyond
  // this object. `work`: as in HoldRequest. Null: it is not held. From any thread.
  virtual std::shared_ptr<void> Hold(std::optional<Lsn> /*commit*/, const std::string& /*work*/) {
    return nullptr;
  }
  // Ends the calls under way, and those to come.
  virtual void Cancel() = 0;
};

// By gRPC.
std::shared_ptr<OriginLog> ConnectToOrigin(const std::string& address);

}  // namespace sextant::server

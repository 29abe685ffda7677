// RegionMirror: keeps the log of another region's writer on the storage nodes of this one.
//
// It asks the other regions for the newest log, follows it, durable mini-transactions only, and
// appends each at the LSNs that it has there, under the claim of the writer over there
// (recovery/adoption.h). So an LSN means the same in every region. Where the log over there no
// longer reaches down to what this region has, its storage nodes copy pages from those over there.
//
// While no other region is reached, reads go on as of what there is. A writer that takes over
// there has another claim: then the volume is opened anew. If this region has commits that a newer
// claim does not continue, the mirror marks the segments as replaced and serves nothing.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "common/run/periodic_task.h"
#include "common/run/thread.h"
#include "compute-node/region/origin_hold.h"
#include "compute-node/region/other_regions.h"
#include "compute-node/region/region_copy.h"

namespace sextant::server {

struct MirrorOptions {
  // The compute nodes elsewhere now, `node` being the region.
  std::function<std::vector<ComputeNodeAddress>()> others;
  std::string region = {};                         // the name of this one
  absl::Duration pause = absl::Milliseconds(500);  // after a failure
  absl::Duration long_pause = absl::Seconds(5);    // after one that people must mend
  absl::Duration growth_timeout = absl::Seconds(30);
  // While the volume does not open; then another region's newer claim is looked for.
  absl::Duration opening_timeout = absl::Seconds(10);
  // While the volume takes no more; then the other regions are asked again.
  absl::Duration append_timeout = absl::Seconds(5);
  // How often it looks for a promotion elsewhere while it follows a log, and renews the hold of a
  // copy; zero: never.
  absl::Duration watch_interval = absl::Seconds(2);
};

class RegionMirror {
 public:
  // What it has of its process. Called on a thread of its own, and may block.
  struct Ways {
    // What these nodes say, in their order.
    std::function<std::vector<absl::StatusOr<v1::ComputeStatus>>(
        const std::vector<ComputeNodeAddress>&)>
        ask;
    std::function<std::shared_ptr<OriginLog>(const std::string& address)> connect;
    std::function<absl::StatusOr<std::shared_ptr<RegionCopy>>(compute::Adoption)> open;
    // This region wrote last, and no other one writes: it is to go on.
    std::function<void()> write;
    // Another node of this region has claimed a later term, or was promoted. True: this node leaves
    // the log to it. False, or empty: this node claims the log itself.
    std::function<bool(const absl::Status& why)> step_down = {};
  };
  RegionMirror(MirrorOptions options, Ways ways)
      : options_(std::move(options)), ways_(std::move(ways)) {}

  // Before Start: it is to fence another mirror of this region, and claims a term for that.
  void WantTerm() { wants_term_ = true; }
  // `left`, `heard`: by the writer that this node was until now.
  void Start(std::optional<protocol::VolumeClaim> left, volume::NewestClaims heard = {});
  void Stop(const absl::Status& why);

  // Whether this region may begin to write. FAILED_PRECONDITION unless forced: while another one
  // does, or has handed over commits that are not here yet, or has replaced this one.
  absl::Status CheckPromotion(bool is_forced) const;
  // The epoch that a forced promotion of this region must exceed.
  VolumeEpoch EpochToOverrule() const;

  struct View {
    std::string trouble;           // empty: it follows `origin`
    std::optional<Origin> origin;  // followed last
    Lsn origin_vdl;
    std::shared_ptr<RegionCopy> copy;  // null: the volume is not opened now
    VolumeEpoch replaced_by;           // as the segments have stored it; {0}: it is not replaced
    VolumeId volume;                   // of a replaced region
  };
  View view() const;
  // Of a copy of the volume. Nullopt: it has made none yet.
  std::optional<absl::Duration> SinceProgress() const { return hold_.SinceProgress(); }

 private:
  void Run(std::optional<protocol::VolumeClaim> left);
  // Opens the volume as it was left, or as the writer that this node was has left it.
  absl::Status OpenOwn(std::optional<protocol::VolumeClaim> left);
  // Lets the segments of a region that wrote decide whether what was heard replaces it.
  absl::Status CheckOwnClaim();
  // Ends the stream of a region that has missed a promotion.
  void WatchForPromotion();
  void StepHold();
  // Until the other region's log ends, or the volume must be opened anew; why.
  absl::Status Follow();
  absl::StatusOr<Origin> FindOrigin();
  absl::Status FollowLog(OriginLog* log);
  absl::Status CopyPages(OriginLog* log);
  absl::Status Open(compute::Adoption adoption);
  absl::Status AwaitOpen(RegionCopy* copy, VolumeEpoch epoch);
  void Close(const absl::Status& why);
  void CloseToGrow();
  std::shared_ptr<RegionCopy> Copy() const;  // null: the volume is not opened now
  // region_mirror_terms.cc
  void InterruptToReopen();
  bool MustReopen() const;
  bool ReopenWithTerm();  // false: this node keeps the log no more
  void SetTrouble(const std::string& trouble);
  bool IsStopping() const;

  const MirrorOptions options_;
  const Ways ways_;
  OriginHold hold_{options_.region};
  bool wrote_itself_ = false;  // by what its segments say
  volume::NewestClaims heard_;
  Lsn closed_to_grow_at_;
  bool wants_term_ = false;
  compute::StandIns::Absences absences_;  // as the volume that was closed last knew them
  mutable std::mutex mutex_;              // of what follows
  run::Condition stopped_;
  bool is_stopping_ = false;
  bool must_reopen_ = false;
  View view_{.trouble = "it has not heard of another region yet"};
  std::shared_ptr<OriginLog> log_;
  run::PeriodicTask watch_;  // looks for promotions, unless the interval is zero
  run::Thread thread_;       // last: uses all of the above
};

}  // namespace sextant::server

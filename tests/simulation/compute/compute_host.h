// ComputeHost: a simulated compute node that claims to be the writer. The product's own
// WriterVolume runs in it; this class is its process, and tells the checkers what its machines do.
//
// A process that dies forgets everything; the next Start() is a new claimant.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "compute-node/branch/branch_copier.h"
#include "compute-node/failover/failover.h"
#include "compute-node/volume/write_lock.h"
#include "compute-node/volume/writer_volume.h"
#include "tests/simulation/compute/node_link.h"
#include "tests/simulation/compute/observed_volume.h"
#include "tests/simulation/compute/redo_request.h"
#include "tests/simulation/engine/errands.h"
#include "tests/simulation/placement/fleet_file_source.h"
#include "tests/simulation/regions/origin_link.h"
#include "tests/simulation/sql/sql_door.h"

namespace sextant::simulation {

class ComputeHost {
 public:
  using Done = std::function<void(const absl::Status&)>;
  struct World {  // what it lives in
    NodeLink::World links;
    volume::Geometry fresh;           // to found
    std::vector<StorageHost*> nodes;  // the six to found it on, then spares
    const SqlPlan* sql = nullptr;
    const FleetListing* fleet_file = nullptr;  // null: it knows all of `nodes`
    // These are set if the volume is a branch.
    std::function<std::shared_ptr<compute::ParentVolume>()> make_parent;
    ObservedVolume::Watch on_copy;
    VolumeId named_volume = {};  // It is set if several volumes share the nodes.
  };
  ComputeHost(World world, ComputeNo compute);

  // --- life
  // `takes_region`: from the one whose log this region has kept until now.
  void Start(bool takes_region = false);
  // As a writer to which the operator has declared these nodes lost.
  struct Repair {
    compute::NodeNames lost;
    absl::Duration lease;
    bool moves_at_ticks = false;  // as a volume with many groups does
  };
  void StartRepair(Repair repair);
  void StartAsCandidate(compute::Candidacy candidacy) {
    candidacy_ = candidacy;
    Start();
  }
  void Kill();
  bool is_up() const { return running_ != nullptr; }
  ProcessId process() const { return process_; }
  Observer& observer() const { return *world_.links.observer; }
  // The process dies once recovery is in `phase` and this many steps on.
  void KillIn(compute::Recovery::Phase phase, int steps) { kill_in_ = {phase, steps}; }

  // --- its volume
  bool is_open() const { return is_up() && running_->writer && !running_->writer->is_fenced(); }
  // The verdict of its writer. FAILED_PRECONDITION: the volume is not open.
  absl::Status CanCommit() const;
  // Recovery failed, or another writer took over.
  bool is_over() const;
  std::string Describe() const;
  const compute::Writer* writer() const { return running_->writer; }  // null until open
  VolumeId volume_id() const { return running_->recovered.descriptor.volume; }
  VolumeEpoch epoch() const { return running_->recovered.epoch; }

  // --- for clients: code that runs as a thread of the process, and what it uses.
  void Do(std::function<void()> errand) { running_->errands.Run(life_.get(), std::move(errand)); }
  compute::WriterVolume& volume() { return *running_->volume; }
  compute::WriteLock& write_lock() { return *running_->write_lock; }
  compute::PageVolume& pages() { return *running_->pages; }
  ObservedVolume& observed() { return *running_->pages; }
  // A view of a client's is open at `lsn` from here to there.
  void ViewOpened(Lsn lsn) { ++running_->views[lsn]; }
  void ViewClosed(Lsn lsn);

  // --- SQL
  void ServeSql(const SqlTurn& turn, const SqlAnswer& answer);
  client::NodeReport Report() const;
  compute::ComputeNodeWord Word() const;  // to readers that watch for a writer's end
  // --- readers: a question for the next of the redo.
  using RedoAnswer = Network::Answer<protocol::FollowMessage>;
  void ServeRedo(const RedoRequest& request, RedoAnswer answer);
  // --- other regions (compute_regions.cc)
  OriginEndpoint endpoint();
  // Takes no more commits, has the last ones acknowledged if it can, and says by which claim its
  // region keeps on. The process is to end then.
  using Claim = absl::StatusOr<protocol::VolumeClaim>;
  void HandOver(absl::Duration patience, std::function<void(Claim)> done);
  // --- members, as people and controllers change them
  void ReplaceSegment(PgId pg, const std::string& from, const std::string& to, bool hold, Done done,
                      std::optional<MembershipEpoch> expected = std::nullopt);
  absl::Status UndoReplacement(PgId pg, const std::string& from,
                               std::optional<MembershipEpoch> expected = std::nullopt);
  // A replacement was asked for, and its candidate's node has not said yet what it holds.
  bool IsReplacing() const { return is_up() && running_->replacements > 0; }

 private:
  class Follower;
  struct RedoStream {
    uint64_t turn = 0;
    compute::FollowerId id;
    std::shared_ptr<Follower> follower;
  };
  struct Running {  // a process's memory
    std::unique_ptr<compute::WriterVolume> volume;
    std::unique_ptr<compute::WriteLock> write_lock;
    std::unique_ptr<ObservedVolume> pages;
    std::unique_ptr<SqlDoor> sql;
    std::unique_ptr<ObservedVolume> copied_pages;
    std::unique_ptr<compute::BranchCopier> copier;
    Errands errands;
    std::map<RedoStreamId, RedoStream> redo;
    std::map<Lsn, int> views;
    int replacements = 0;  // asked for and not begun
    // --- as its machines showed themselves last
    const compute::Writer* writer = nullptr;
    compute::RecoveredVolume recovered;
    compute::Recovery::Phase phase = compute::Recovery::Phase::kDiscover;
    const compute::Opening* opening = nullptr;  // the volume's
    bool has_failed = false;
    bool was_behind = false;  // a member was, behind what the writer keeps
    uint32_t pg_count = 0;
  };

  compute::WriterVolumeOptions Options();
  std::unique_ptr<compute::StoragePeer> MakePeer(NodeNo node);
  // Returns the peers of `options->nodes`.
  std::vector<std::unique_ptr<compute::StoragePeer>> UseFleetFile(
      compute::WriterVolumeOptions* options);
  void Open();
  void BatchSent(const log::EncodedBatch& batch);
  void CountInterrupted();
  // --- after each input of the machines
  void Stepped(const compute::Opening& opening, const compute::Writer* writer);
  void FollowRecovery(const compute::Opening& opening);
  void WriterStepped(const compute::Opening& opening, const compute::Writer& writer);
  void CountBehind(const compute::Writer& writer);
  void StopFollowing(RedoStreamId stream);

  Sim& sim_;
  const World world_;
  const ComputeNo compute_;
  const ProcessId process_;
  std::unique_ptr<Life> life_;
  std::unique_ptr<Running> running_;
  std::optional<std::pair<compute::Recovery::Phase, int>> kill_in_;
  bool takes_region_ = false;
  Repair repair_;                                // for the next start
  std::optional<compute::Candidacy> candidacy_;  // likewise
};

}  // namespace sextant::simulation

// MirrorHost: a simulated compute node of a region that does not write. The product's own
// RegionMirror runs in it; this class is its process, and tells the checkers what it shows.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "compute-node/region/region_mirror.h"
#include "tests/simulation/compute/node_link.h"
#include "tests/simulation/compute/reading_host.h"
#include "tests/simulation/engine/errands.h"
#include "tests/simulation/regions/origin_link.h"

namespace sextant::simulation {

class MirrorHost final : public ReadingHost {
 public:
  struct World {
    NodeLink::World links;
    std::vector<StorageHost*> nodes;
    absl::Duration pause;     // of the mirror, after a failure
    absl::Duration patience;  // for what it asks in the other region
  };
  MirrorHost(World world, int number);

  // The compute nodes of the other region.
  void SetOrigins(std::vector<OriginEndpoint> origins) { origins_ = std::move(origins); }
  OriginEndpoint endpoint();

  // --- life. `left`: by the writer that this node was until now.
  void Start(std::optional<protocol::VolumeClaim> left = std::nullopt);
  void Kill();
  bool is_up() const { return running_ != nullptr; }
  std::string Describe() const;
  // What it shows; null: nothing.
  std::shared_ptr<server::RegionCopy> copy() const;
  // `done` is told whether this region may write.
  void CheckPromotion(std::function<void(const absl::Status&)> done);

  // --- members (mirror_members.cc)
  // The volume that is open, even if it does not serve yet; null: none, or the process is paused.
  std::shared_ptr<server::RegionCopy> changeable() const;
  void ReplaceSegment(PgId pg, const std::string& from, const std::string& to, bool hold);
  void UndoReplacement(PgId pg, const std::string& from);

  // --- ReadingHost
  ProcessId process() const override { return process_; }
  Observer& observer() const override { return *world_.links.observer; }
  int number() const override { return number_; }
  bool is_open() const override { return copy() != nullptr; }
  void Do(std::function<void()> errand) override {
    running_->errands.Run(life_.get(), std::move(errand));
  }
  std::shared_ptr<compute::ServedVolume> served() override;

 private:
  class Copy;
  struct Running {  // a process's memory
    std::unique_ptr<server::RegionMirror> mirror;
    // Closed ones too: simulated links last as long as their process.
    std::vector<std::shared_ptr<server::RegionCopy>> copies;
    Errands errands;
  };

  server::RegionMirror::Ways Ways();
  std::vector<absl::StatusOr<v1::ComputeStatus>> Ask();
  v1::ComputeStatus Status() const;

  Sim& sim_;
  const World world_;
  const int number_;
  const ProcessId process_;
  std::vector<OriginEndpoint> origins_;
  int misses_ = 0;  // of its links to them
  std::unique_ptr<Life> life_;
  std::unique_ptr<Running> running_;
};

}  // namespace sextant::simulation

// SecondRegion: a region that keeps the log of the day's volume on six storage nodes of its own:
// its processes, what strikes them, and its checkers.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "tests/simulation/check/check_suite.h"
#include "tests/simulation/clients/reader_clients.h"
#include "tests/simulation/faults/injector.h"
#include "tests/simulation/regions/mirror_host.h"
#include "tests/simulation/run/last_look.h"

namespace sextant::simulation {

inline constexpr size_t kMirrors = 2;  // compute nodes that may keep a region's log

class SecondRegion {
 public:
  struct World {
    Sim* sim;
    Network* network;
    Streams* streams;
    const Plan* plan;
    History* history;
    EndpointChecker* endpoints;
    // The first region.
    Observer* observer;
    StorageHosts* nodes;
    std::vector<ComputeHost*> computes;
    std::vector<ReaderHost*> readers;
  };
  explicit SecondRegion(World world);

  // --- the day
  void Start();
  void EndFaults();
  void Night();
  void StopReading() { clients_->Stop(); }
  // Whether it shows what is durable in the first region, and all its members hold that.
  bool HasAll(Lsn vdl) const;
  std::string Describe() const;
  // Compares what its disks hold with what was written.
  void Check();

  // The one that is open; null: none is.
  MirrorHost* Mirror() const;

  // --- a change of the region that writes
  // What struck it in the day does so again, until EndFaults.
  void ResumeFaults() {
    concludes_changes_ = false;
    injector_->Start();
  }
  // In the place of the mirrors: from here on this region writes.
  void Claim();
  ComputeHost* writer() const { return writer_.get(); }
  // The node of the first region that keeps the log then.
  MirrorHost* returned() const { return returned_.get(); }

  const StorageHosts& nodes() const { return nodes_; }
  CheckSuite& checks() { return checks_; }
  const std::vector<std::unique_ptr<MirrorHost>>& mirrors() const { return mirrors_; }
  // How far it is to the first region, and to nodes of its own.
  void LinkFrom(ProcessId process, bool is_here);

 private:
  void BuildNodes();
  void BuildMirrors();
  void AwaitFounding();
  // mirror_members.cc
  void ConcludeChanges();
  bool HasSixCopies(const compute::WriterVolume& volume) const;
  std::vector<ProcessId> FirstRegion() const;
  std::vector<ProcessId> Own() const;

  Sim& sim_;
  const World world_;
  const Plan plan_;  // as it is for this region
  mutable CheckSuite checks_;
  StorageHosts nodes_;
  std::vector<std::unique_ptr<MirrorHost>> mirrors_;
  std::unique_ptr<ComputeHost> writer_;
  std::unique_ptr<MirrorHost> returned_;
  std::unique_ptr<ReaderClients> clients_;
  std::unique_ptr<Injector> injector_;
  bool is_evening_ = false;
  bool concludes_changes_ = false;
};

}  // namespace sextant::simulation

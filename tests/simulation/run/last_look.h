// LastLook: everything that a region's storage nodes are left with in the evening, compared with
// what was written.
#pragma once

#include <vector>

#include "compute-node/volume/writer_volume.h"
#include "tests/simulation/check/check_suite.h"
#include "tests/simulation/storage/storage_host.h"

namespace sextant::simulation {

struct MemberAt {
  PgId pg;
  quorum::Slot slot = 0;
  NodeNo node = 0;
};

// By the memberships in effect, but for those whose disk was lost.
std::vector<MemberAt> MembersWithDisks(const DurableIndex& index,
                                       const compute::WriterVolume& volume);
// Whether each of them has what the node of `volume` knows of, and no damage.
bool HaveAll(DurableIndex* index, const StorageHosts& nodes, const compute::WriterVolume& volume);

class LastLook {
 public:
  // `members`: those that are to hold everything. `volume`: of the node that has it open.
  LastLook(CheckSuite* checks, const StorageHosts* nodes, std::vector<MemberAt> members,
           const compute::WriterVolume& volume);
  // At all members with disks.
  LastLook(CheckSuite* checks, const StorageHosts* nodes, const compute::WriterVolume& volume)
      : LastLook(checks, nodes, MembersWithDisks(checks->facts().index, volume), volume) {}

  // I15: every record that counts is on every member, and all SCLs are equal. I1: nothing
  // acknowledged is missing.
  void CheckCopies();
  // I7. Asks for every page of every member, as of VDL: the answers come within kAnswers.
  void CheckPages();
  static constexpr absl::Duration kHealing = absl::Seconds(1);  // of a batch that is found damaged
  static constexpr absl::Duration kAnswers = absl::Milliseconds(1100);  // those after it, too

 private:
  CheckSuite& checks_;
  const Facts& facts_;
  const StorageHosts& nodes_;
  const std::vector<MemberAt> members_;
  const VolumeId volume_;
  const VolumeEpoch epoch_;
  const Lsn vdl_;
  const compute::WriterProgress progress_;
};

}  // namespace sextant::simulation

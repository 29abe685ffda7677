// See held_log_drill.h.
#include "tests/simulation/worlds/held_log_drill.h"

#include <memory>
#include <string>
#include <utility>

#include "common/volume/branch_origin.h"

namespace sextant::simulation {
namespace {

constexpr uint64_t kKept = WorldCluster::kRoomKept;
constexpr uint64_t kDiskBytes = 40 * kKept, kHeldBytes = 8 * kKept;
constexpr absl::Duration kTimeToMakeRoom = absl::Seconds(15), kTimeToEndHold = absl::Seconds(4);

enum class Holder { kConsumer, kBranch, kArchive };
enum class Need { kCommit, kHugeCommit, kCopy, kSmallerDisk };

// Returns a test of whether the need is met. It exceeds the free room by half of the held log.
std::function<bool()> MakeNeed(Need need, ComputeHost* writer, SimDisk* disk) {
  using compute::RoomUse;
  const uint64_t room = disk->RoomLeft();
  if (need == Need::kSmallerDisk) {
    disk->plan.capacity = kDiskBytes - room + kKept;
    return [disk] { return disk->RoomLeft() >= protocol::kRoomToHold * kKept; };
  }
  const uint64_t margin = need == Need::kCopy ? protocol::kRoomForAllReads : protocol::kRoomToGrow;
  const uint64_t bytes =
      need == Need::kHugeCommit ? kDiskBytes : (room + kHeldBytes / 2 - margin * kKept) / 2;
  return [writer, bytes, use = need == Need::kCopy ? RoomUse::kCopies : RoomUse::kGrows] {
    bool fits = false;
    writer->Do([&] { fits = writer->volume().MakeRoom(bytes, use, {}).ok(); });
    return fits;
  };
}

}  // namespace

void DrillHeldLog(Sim* sim, WorldCluster* cluster) {
  const auto holder = static_cast<Holder>(sim->rng.Below(3));
  const auto need = static_cast<Need>(sim->rng.Below(4));
  ComputeHost* const writer = cluster->Writer();
  compute::WriterVolume& volume = writer->volume();
  for (const auto& host : cluster->storage()) host->disk().plan.capacity = kDiskBytes;
  SimDisk& disk = cluster->storage()[sim->rng.Below(quorum::kMembers)]->disk();
  const Lsn held = volume.vdl();
  std::unique_ptr<compute::ReadView> archive;
  writer->Do([&] {
    const std::string name =
        Text(holder == Holder::kBranch ? volume::kBranchHoldPrefix : "", "one");
    holder == Holder::kArchive ? void(archive = volume.OpenArchiveView(held).value())
                               : volume.KeepForConsumers(held, {{name, held}});
  });
  const absl::Duration interval = std::exchange(cluster->commit_interval, absl::Milliseconds(20));
  cluster->Run(absl::Minutes(1), [&] { return disk.RoomLeft() <= kDiskBytes - kHeldBytes; });
  cluster->commit_interval = interval;

  const bool must_end =
      need == Need::kCommit || (need != Need::kHugeCommit && holder == Holder::kConsumer);
  const bool is_met =
      cluster->Run(must_end ? kTimeToMakeRoom : kTimeToEndHold, MakeNeed(need, writer, &disk));
  const bool has_ended = writer->writer()->pgmrpl() > held;
  const std::string what =
      Text("need ", static_cast<int>(need), " with holder ", static_cast<int>(holder));
  if (must_end && !(is_met && has_ended)) sim->Violate("W4", "held log gave no room to ", what);
  if (!must_end && (is_met || has_ended)) sim->Violate("W5", "the hold did not outlast ", what);
  writer->Do([&] {
    archive = nullptr;
    volume.KeepForConsumers(std::nullopt);
  });
}

}  // namespace sextant::simulation

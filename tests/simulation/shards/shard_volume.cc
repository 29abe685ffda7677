// See shard_volume.h.
#include "tests/simulation/shards/shard_volume.h"

#include <utility>

#include "tests/simulation/shards/shard_world.h"

namespace sextant::simulation {
namespace {

constexpr absl::Duration kKeepInterval = absl::Milliseconds(5);
constexpr absl::Duration kColdReadDelay = absl::Milliseconds(30);

}  // namespace

ShardVolume::ShardVolume(ShardWorld* world, const std::string& name, shard::ShardNumber number)
    : world_(*world), sim_(world->sim), number_(number) {
  const StorageHost::World of_storage{&sim_,           &world_.unobserved,   &world_.network,
                                      &world_.streams, &world_.plan.storage, &storage_};
  for (NodeNo node = 0; node < quorum::kMembers; ++node) {
    const volume::Member member{Text(name, "-storage", node), Text("az", node / 2)};
    storage_.push_back(std::make_unique<StorageHost>(of_storage, node, member));
    storage_.back()->disk().plan = world_.plan.disk;
  }
  for (const char* node : {"-a", "-b"}) {
    writers_.push_back(std::make_unique<ShardWriter>(world, this, name + node));
  }
  for (const auto& host : storage_) host->Start();
  writers_[leader_]->Start();
  Keep();
}

// Half of the new writers wait long for their first pages, so that requests come before them.
void ShardVolume::NoteOpened(ShardWriter* writer, VolumeId id) {
  const bool is_founded_now = std::exchange(id_, id) == VolumeId();
  if (is_founded_now || !world_.faults.is_on() || sim_.rng.OneIn(2)) return;
  SetReadDelay(*writer, kColdReadDelay);
  sim_.loop.After(3 * kColdReadDelay, kWorld,
                  [this, writer] { SetReadDelay(*writer, world_.plan.link.delay_high); });
}

void ShardVolume::Drop() {
  is_dropped_ = true;
  for (const auto& writer : writers_) writer->Kill();
  for (const auto& host : storage_) {
    if (host->is_up()) host->Kill(/*power_lost=*/false);
    host->SwitchOff();
  }
}

void ShardVolume::Keep() {
  if (is_dropped_) return;
  sim_.loop.After(kKeepInterval, kWorld, [this] { Keep(); });
  for (const auto& writer : writers_) {
    if (writer->is_over()) writer->Kill();
  }
  const Instant now = sim_.loop.now();
  if (now < takeover_at_ || (writers_[leader_]->is_up() && now >= absent_until_)) return;
  leader_ ^= 1;
  absent_until_ = now;
  writers_[leader_]->Kill();
  SetCut(*writers_[leader_], false);
  writers_[leader_]->Start();
}

void ShardVolume::NoteAbsent(ShardWriter* writer, absl::Duration time) {
  if (writer != writers_[leader_].get()) return;
  absent_until_ = sim_.loop.now() + time;
  takeover_at_ = sim_.loop.now() + world_.faults.DrawTime();
}

void ShardVolume::Kill(ShardWriter* writer) {
  if (!writer->is_up()) return;
  sim_.Count(Fault::kWriterKilled);
  NoteAbsent(writer, absl::ZeroDuration());
  writer->Kill();
}

void ShardVolume::Pause(ShardWriter* writer, absl::Duration time) {
  sim_.Count(Fault::kWriterPaused);
  NoteAbsent(writer, time);
  sim_.loop.Pause(writer->process(), time);
}

void ShardVolume::CutOff(ShardWriter* writer, absl::Duration time) {
  sim_.Count(Fault::kPartition);
  NoteAbsent(writer, time);
  SetCut(*writer, true);
  sim_.loop.After(time, kWorld, [this, writer] { SetCut(*writer, false); });
}

void ShardVolume::LosePower(absl::Duration time) {
  StorageHost* const host = storage_[sim_.rng.Below(storage_.size())].get();
  host->SwitchOff();
  sim_.loop.After(time, kWorld, [host] { host->SwitchOn(); });
}

void ShardVolume::SetCut(const ShardWriter& writer, bool is_cut) {
  for (const auto& host : storage_) {
    world_.network.Cut(writer.process(), host->process(), is_cut);
    world_.network.Cut(host->process(), writer.process(), is_cut);
  }
}

void ShardVolume::SetReadDelay(const ShardWriter& writer, absl::Duration most) {
  for (const auto& host : storage_) {
    world_.network.plan(host->process(), writer.process()).delay_high = most;
  }
}

}  // namespace sextant::simulation

// The part of Injector (faults/injector.h) that lets a mirror miss a growth.
//
// One of two mirrors is cut off from the other region, and still hears its own storage nodes. The
// other one adds a group and uses it. Then a node loses its disk and returns empty. When the late
// mirror adds that group too, it must not make a segment there: it would pass for the lost one.
#include "tests/simulation/faults/injector.h"

namespace sextant::simulation {
namespace {

constexpr absl::Duration kGrowthLookInterval = absl::Milliseconds(5);

}  // namespace

struct Injector::LateMirror {
  MirrorHost* host = nullptr;
  PgId missed;  // the first group that it does not have
  Links cut;
};

void Injector::MakeMirrorLate() {
  if (has_late_mirror_) return;
  bool are_all_open = true;
  for (MirrorHost* host : world_.mirrors) {
    if (!host->is_up()) host->Start();
    are_all_open &= host->is_open();
  }
  if (!are_all_open) return;
  const auto late = std::make_shared<LateMirror>();
  late->host = world_.mirrors[sim_.rng.Below(world_.mirrors.size())];
  late->missed = PgId(late->host->copy()->volume().geometry().pg_count);
  for (const ProcessId other : world_.elsewhere) {
    late->cut.emplace_back(late->host->process(), other);
    late->cut.emplace_back(other, late->host->process());
  }
  has_late_mirror_ = true;
  sim_.Count(Fault::kPartition);
  sim_.Tell("a mirror is cut off from the other region until it has missed pg ", late->missed);
  for (const auto& [from, to] : late->cut) world_.network->Cut(from, to, true);
  AwaitMissedGrowth(late);
}

void Injector::AwaitMissedGrowth(const std::shared_ptr<LateMirror>& late) {
  sim_.loop.After(kGrowthLookInterval, kWorld, [this, late] {
    const std::shared_ptr<server::RegionCopy> copy = late->host->copy();
    if (is_over_ || copy == nullptr || copy->volume().geometry().pg_count > late->missed.value()) {
      return EndLateness(*late);
    }
    if (!world_.index->IsPartOfVolume(late->missed)) return AwaitMissedGrowth(late);
    sim_.Count(Rare::kMirrorMissedGrowth);
    LoseDisk();
    const absl::Duration until_heard =
        plan_.faults.node_down_high + plan_.stream.keepalive + plan_.compute.reconnect_high;
    sim_.loop.After(until_heard, kWorld, [this, late] { EndLateness(*late); });
  });
}

void Injector::EndLateness(const LateMirror& late) {
  for (const auto& [from, to] : late.cut) world_.network->Cut(from, to, false);
  has_late_mirror_ = false;
}

}  // namespace sextant::simulation

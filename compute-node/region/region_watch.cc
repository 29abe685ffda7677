// See region_watch.h.
#include "compute-node/region/region_watch.h"

#include <spdlog/spdlog.h>

#include <utility>

#include "common/rpc/logging.h"
#include "compute-node/region/other_regions.h"
#include "compute-node/sql/empty_commit.h"

namespace sextant::server {
namespace {

constexpr absl::Duration kUntilOpen = absl::Milliseconds(20);

}  // namespace

RegionWatch::RegionWatch(compute::WriterVolume* volume, compute::WriteLock* write_lock,
                         Options options)
    : volume_(*volume), write_lock_(*write_lock), options_(std::move(options)) {
  task_.Start(
      "region-watch", [this] { return Step(); }, kUntilOpen);
}

volume::NewestClaims RegionWatch::Stop() {
  task_.Stop();
  return newer_;
}

void RegionWatch::CommitOnce() {
  const absl::Status committed = sql::CommitNothing(&volume_, &write_lock_, options_.interval);
  options_.takes_region = !committed.ok();
  if (!committed.ok()) {
    spdlog::warn("clients of the previous primary region may have to wait{}",
                 rpc::Fields("error", committed));
  }
}

absl::Duration RegionWatch::Step() {
  if (volume_.phase() != compute::VolumePhase::kOpen) return kUntilOpen;
  if (options_.takes_region) CommitOnce();
  const volume::RegionClaim own{volume_.epoch(), options_.region};
  volume::NewestClaims heard;
  LearnClaims(options_.ask(), &heard);
  for (const auto& [volume, claim] : heard.all()) {
    // A writer of another volume counts too: this region may have been emptied by mistake.
    if (claim <= own || (volume != volume_.volume() && claim.writer.empty())) continue;
    volume_.Shutdown();
    newer_ = heard;
    options_.replaced(claim);
    return absl::InfiniteDuration();
  }
  return options_.interval;
}

}  // namespace sextant::server

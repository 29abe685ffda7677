// See volume_growth.h.
#include "compute-node/volume/volume_growth.h"

#include <utility>

#include "common/rpc/clock.h"
#include "common/rpc/logging.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {

volume::Geometry VolumeGrowth::geometry() const {
  return state_.recovered().descriptor.geometry.Grown(pg_count_.load(std::memory_order_acquire));
}

void VolumeGrowth::WhenGrown(PageNo page, absl::Duration timeout,
                             PageVolume::DurableCallback done) {
  if (absl::Status open = state_.CheckOpen(); !open.ok()) return done(std::move(open));
  if (geometry().Contains(page)) return done(absl::OkStatus());
  WriterState::Lock lock = state_.lock();
  if (state_.is_shut_down()) {
    lock.unlock();
    return done(ShuttingDownError());
  }
  absl::Status status = state_.writer().CheckAppend(0, {page});  // starts the growth
  if (absl::IsResourceExhausted(status)) {
    waits_.push_back({page, rpc::SteadyNow() + timeout, std::move(done)});
    return state_.FinishStep(std::move(lock));
  }
  state_.FinishStep(std::move(lock));
  done(std::move(status));
}

void VolumeGrowth::FailWaits() {
  WriterState::Lock lock = state_.lock();
  const std::vector<Wait> waits = std::exchange(waits_, {});
  lock.unlock();
  for (const Wait& wait : waits) wait.done(ShuttingDownError());
}

void VolumeGrowth::Open() {
  pg_count_.store(state_.writer().geometry().pg_count, std::memory_order_release);
}

void VolumeGrowth::Advance(std::vector<Answer>* answers) {
  Writer& writer = state_.writer();
  if (writer.grows() && grows_since_ == Instant::Max()) grows_since_ = rpc::SteadyNow();
  const uint32_t first_new = pg_count_.load(std::memory_order_relaxed);
  const uint32_t pg_count = writer.geometry().pg_count;
  if (first_new == pg_count) return;
  // The writer assumes that the members of new groups are reachable.
  for (PgId pg(first_new); pg.value() < pg_count; pg = pg.Next()) {
    for (const quorum::Slot slot : writer.MembershipOf(pg).ActiveSlots()) {
      const std::optional<NodeIndex> node = streams_.NodeOf({pg, slot});
      if (!node || !streams_.IsUp(*node)) writer.MemberDown({pg, slot});
    }
  }
  pg_count_.store(pg_count, std::memory_order_release);
  const absl::Duration took = rpc::SteadyNow() - grows_since_;
  grows_since_ = writer.grows() ? rpc::SteadyNow() : Instant::Max();
  if (state_.options().on_grown) state_.options().on_grown(took);
  spdlog::info("volume has grown{}",
               rpc::Fields("volume", FormatVolumeId(state_.recovered().descriptor.volume),
                           "geometry_epoch", writer.geometry().epoch, "first_pg", first_new, "pgs",
                           pg_count, "seconds", absl::ToDoubleSeconds(took)));
  EndWaits(answers);
}

void VolumeGrowth::EndWaits(std::vector<Answer>* answers) {
  if (waits_.empty()) return;
  Writer& writer = state_.writer();
  const Instant now = rpc::SteadyNow();
  for (Wait& wait : std::exchange(waits_, {})) {
    const bool is_fenced = writer.is_fenced();
    absl::Status status = is_fenced ? writer.CheckAppend(0, {}) : writer.CheckPage(wait.page);
    if (!is_fenced && absl::IsResourceExhausted(status) && wait.deadline > now) {
      waits_.push_back(std::move(wait));
    } else {
      answers->push_back({std::move(wait.done), std::move(status)});
    }
  }
}

}  // namespace sextant::compute

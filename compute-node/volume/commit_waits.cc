// See commit_waits.h.
#include "compute-node/volume/commit_waits.h"

#include <utility>
#include <vector>

#include "common/rpc/clock.h"

namespace sextant::compute {

template <typename Register>
void CommitWaits::Park(PageVolume::DurableCallback done, bool is_commit,
                       const Register& register_wait) {
  WriterState::Lock lock = state_.lock();
  if (state_.is_shut_down() || !state_.has_writer()) {
    absl::Status refusal = state_.NotOpenError();
    lock.unlock();
    return done(std::move(refusal));
  }
  const Instant now = rpc::SteadyNow();
  register_wait(waits_.Park({std::move(done), now, is_commit}), now);
  state_.FinishStep(std::move(lock));
}

void CommitWaits::WhenDurable(Lsn lsn, absl::Duration timeout, PageVolume::DurableCallback done) {
  if (lsn <= state_.published_vdl()) return done(absl::OkStatus());
  // A tail waits for what is not appended yet, which says nothing of the latency of commits.
  const bool is_commit = lsn <= state_.published_head();
  Park(std::move(done), is_commit, [&](WaitToken token, Instant now) {
    state_.writer().WaitDurable(lsn, token, now + timeout);
  });
}

void CommitWaits::WhenCurrent(absl::Duration timeout, PageVolume::DurableCallback done) {
  if (HoldsLease()) return done(absl::OkStatus());
  Park(std::move(done), /*is_commit=*/false,
       [&](WaitToken token, Instant now) { state_.writer().WhenCurrent(token, now + timeout); });
}

bool CommitWaits::HoldsLease() {
  WriterState::Lock lock = state_.lock();
  if (state_.is_shut_down() || !state_.has_writer()) return false;
  if (!state_.writer().HoldsLease(rpc::SteadyNow())) return false;
  if (state_.writer().has_probes()) state_.FinishStep(std::move(lock));  // they renew the leases
  return true;
}

void CommitWaits::End(WaitRelease release, Answers* answers) {
  answers->push_back({waits_.Take(release.wait), std::move(release.status)});
}

void CommitWaits::Deliver(Answers* answers) const {
  if (answers->empty()) return;
  const auto& on_durable = state_.options().on_durable;
  const Instant now = rpc::SteadyNow();
  for (auto& [wait, status] : *answers) {
    if (wait.is_commit && status.ok() && on_durable) on_durable(now - wait.since);
    wait.done(std::move(status));
  }
}

void CommitWaits::FailWaits() {
  WriterState::Lock lock = state_.lock();
  const std::vector<WaitTable::Wait> waits = waits_.TakeAll();
  lock.unlock();
  const absl::Status unknown = absl::UnavailableError(
      "outcome unknown: this node stopped writing before the commit was acknowledged");
  for (const WaitTable::Wait& wait : waits) {
    wait.done(wait.is_commit ? unknown : ShuttingDownError());
  }
}

}  // namespace sextant::compute

// CommitWaits: the callers that wait until a commit is durable, or until it is confirmed that this
// node is still the writer. Writer decides when a wait is over; this class keeps the callbacks.
//
// Thread-safety: the volume's mutex guards its state. Callbacks run without it.
#pragma once

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/volume/wait_table.h"
#include "compute-node/volume/writer_state.h"

namespace sextant::compute {

class CommitWaits {
 public:
  // The waits that one step has ended.
  struct Answer {
    WaitTable::Wait wait;
    absl::Status status;
  };
  using Answers = absl::InlinedVector<Answer, 4>;

  explicit CommitWaits(WriterState* state) : state_(*state) {}

  // --- Without the mutex.
  // See PageVolume.
  void WhenDurable(Lsn lsn, absl::Duration timeout, PageVolume::DurableCallback done);
  void WhenCurrent(absl::Duration timeout, PageVolume::DurableCallback done);
  void Deliver(Answers* answers) const;
  // After the shutdown: answers all that still wait.
  void FailWaits();

  // --- With the mutex.
  void End(WaitRelease release, Answers* answers);

 private:
  // Whether segments have granted the leases that make a confirmation unnecessary.
  bool HoldsLease();
  // Keeps `done`, and calls `register_wait(token, now)` in a step.
  template <typename Register>
  void Park(PageVolume::DurableCallback done, bool is_commit, const Register& register_wait);

  WriterState& state_;
  WaitTable waits_;
};

}  // namespace sextant::compute

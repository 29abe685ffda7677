// Life: a simulated process from its start to its death: its threads, clock and waits (run::Host).
//
// The product's own shells run in it, unchanged. Their threads are fibers: one of all processes
// runs at a time, until it waits, and the seed decides who is next. Locks are never waited for, so
// none may be held by who waits (docs/design/rationale.md).
//
// A process that died has no effect on the world any more, but its memory must still be taken down,
// and that takes threads. They end in a time of their own, which passes at once: every wait is over
// as soon as nobody else can run. Whatever the process could have an effect on asks IsOver().
#pragma once

#include <boost/context/fiber.hpp>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "common/run/host.h"
#include "tests/simulation/engine/sim.h"

namespace sextant::simulation {

class Life final : public run::Host {
 public:
  // `process` was started.
  Life(Sim* sim, ProcessId process) : sim_(*sim), process_(process) {}
  ~Life() override;  // after End

  // Runs `work` as a thread, at once, until it waits or ends. For events of the loop only.
  void Run(std::function<void()> work);
  // The process was killed. `take_down` destroys all that it held.
  void End(std::function<void()> take_down);

  // Whether the code that is running is a dead process's.
  static bool IsOver();

  // --- run::Host
  Instant Now() const override { return is_over_ ? end_ : sim_.loop.LocalNow(process_); }
  absl::Time WallTime() const override;
  uint64_t Random64() override { return sim_.rng.Next(); }
  void Spawn(std::function<void()> work) override;
  uint64_t ThreadId() const override { return running_->id; }
  bool WhenIdle(std::function<void()> work) override;
  std::unique_ptr<run::Host::Condition> MakeCondition() override;

 private:
  class Waiters;
  struct Thread {
    uint64_t id = 0;
    boost::context::fiber inside;   // where it goes on
    boost::context::fiber outside;  // who let it run
    std::function<void()> work;
    uint64_t turn = 0;         // counts its waits, so that what comes too late is known
    uint64_t ready_since = 0;  // 0: it waits for `deadline`, or to be notified
    bool is_notified = false;  // in this wait
    Instant deadline = Instant::Max();
  };

  Thread* Make(std::function<void()> work);
  void Resume(Thread* thread);
  void Begin(Thread* thread);
  // The thread that is running waits. False: until `deadline`.
  bool Wait(Instant deadline);
  void Notify(uint64_t thread);
  void GoOnSoon(Thread* thread);
  // It goes on in `delay`, unless something else lets it go on first. For the living.
  void GoOnIn(Thread* thread, absl::Duration delay);
  Thread* NextOfTheDead();

  Sim& sim_;
  const ProcessId process_;
  std::map<uint64_t, std::unique_ptr<Thread>> threads_;
  Thread* running_ = nullptr;
  uint64_t last_id_ = 0, last_ready_ = 0;
  bool is_over_ = false;
  Instant end_;  // the time of a dead process
};

}  // namespace sextant::simulation

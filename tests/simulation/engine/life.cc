// See life.h.
#include "tests/simulation/engine/life.h"

#include <algorithm>
#include <boost/context/fixedsize_stack.hpp>
#include <utility>

#include "common/base/check.h"
#include "sql/sqlite/statement_chance.h"

namespace sextant::simulation {
namespace {

namespace context = boost::context;

constexpr size_t kStackBytes = 256 << 10;
constexpr absl::Duration kWakeUp = absl::Microseconds(20);  // of a thread, at most

// Stacks are used again: a day makes many threads.
class Stacks {
 public:
  context::stack_context allocate() {
    if (free_.empty()) return context::fixedsize_stack(kStackBytes).allocate();
    const context::stack_context stack = free_.back();
    free_.pop_back();
    return stack;
  }
  // boost::context asks for a type without state of its own.
  void deallocate(context::stack_context& stack) noexcept { free_.push_back(stack); }

 private:
  static inline std::vector<context::stack_context> free_;
};

}  // namespace

class Life::Waiters final : public run::Host::Condition {
 public:
  explicit Waiters(Life* life) : life_(*life) {}

  bool WaitUntil(std::unique_lock<std::mutex>* lock, Instant deadline) override {
    const uint64_t self = life_.running_->id;
    waiting_.push_back(self);
    lock->unlock();
    const bool is_notified = life_.Wait(deadline);
    std::erase(waiting_, self);
    lock->lock();
    return is_notified;
  }
  void Notify(bool all) override {
    while (!waiting_.empty()) {
      // The dead draw nothing: what comes of a day does not depend on how they are taken down.
      const size_t which = all || life_.is_over_ ? 0 : life_.sim_.rng.Below(waiting_.size());
      const auto thread = waiting_.begin() + static_cast<ptrdiff_t>(which);
      life_.Notify(*thread);
      waiting_.erase(thread);
      if (!all) return;
    }
  }

 private:
  Life& life_;
  std::vector<uint64_t> waiting_;
};

Life::~Life() { SEXTANT_CHECK(threads_.empty()) << "a process ended and its threads did not"; }

bool Life::IsOver() {
  const auto* life = static_cast<const Life*>(run::current_host);
  return life != nullptr && life->is_over_;
}

absl::Time Life::WallTime() const {
  return absl::FromUnixSeconds(1'700'000'000) + (sim_.loop.now() - Instant());
}

std::unique_ptr<run::Host::Condition> Life::MakeCondition() {
  return std::make_unique<Waiters>(this);
}

// --- threads

Life::Thread* Life::Make(std::function<void()> work) {
  auto thread = std::make_unique<Thread>();
  Thread* const self = thread.get();
  self->id = ++last_id_;
  self->work = std::move(work);
  self->inside = context::fiber(std::allocator_arg, Stacks(), [self](context::fiber&& outside) {
    self->outside = std::move(outside);
    self->work();
    self->work = nullptr;
    return std::move(self->outside);
  });
  threads_.emplace(self->id, std::move(thread));
  return self;
}

void Life::Resume(Thread* thread) {
  SEXTANT_CHECK(run::current_host == nullptr) << "a process runs within another";
  run::current_host = this;
  running_ = thread;
  thread->ready_since = 0;
  thread->inside = std::move(thread->inside).resume();
  running_ = nullptr;
  run::current_host = nullptr;
  if (!thread->inside) threads_.erase(thread->id);
}

void Life::Run(std::function<void()> work) { Resume(Make(std::move(work))); }

void Life::Spawn(std::function<void()> work) {
  Thread* thread = Make(std::move(work));
  thread->ready_since = ++last_ready_;
  GoOnSoon(thread);
}

bool Life::WhenIdle(std::function<void()> work) {
  if (is_over_ || sim_.rng.OneIn(2)) return false;
  Spawn(std::move(work));
  return true;
}

void Life::GoOnSoon(Thread* thread) {
  if (!is_over_) GoOnIn(thread, sim_.Between(absl::ZeroDuration(), kWakeUp));
}

void Life::GoOnIn(Thread* thread, absl::Duration delay) {
  sim_.loop.After(delay, process_, [this, id = thread->id, turn = thread->turn] {
    const auto found = threads_.find(id);
    if (found != threads_.end() && found->second->turn == turn) Resume(found->second.get());
  });
}

bool Life::Wait(Instant deadline) {
  Thread* const self = running_;
  ++self->turn;
  self->is_notified = false;
  self->deadline = deadline;
  if (deadline != Instant::Max() && !is_over_) {
    GoOnIn(self, sim_.loop.GlobalTime(process_, deadline - Now()));
  }
  // All fibers share the thread-local run of a statement, and this one may be waiting for a page.
  const sql::RepeatableRun::Scope while_others_run(nullptr);
  self->outside = std::move(self->outside).resume();
  ++self->turn;
  return self->is_notified;
}

void Life::Notify(uint64_t id) {
  Thread* const thread = threads_.at(id).get();
  thread->is_notified = true;
  thread->ready_since = ++last_ready_;
  GoOnSoon(thread);
}

// --- death

void Life::End(std::function<void()> take_down) {
  end_ = Now();
  is_over_ = true;
  Run(std::move(take_down));
  while (!threads_.empty()) {
    Thread* const next = NextOfTheDead();
    if (next->ready_since == 0) end_ = std::max(end_, next->deadline);
    Resume(next);
  }
}

// Whoever can go on, in turn; else who waits for the nearest deadline.
Life::Thread* Life::NextOfTheDead() {
  Thread* next = nullptr;
  for (const auto& [id, thread] : threads_) {
    if (thread->ready_since == 0) continue;
    if (next == nullptr || thread->ready_since < next->ready_since) next = thread.get();
  }
  if (next != nullptr) return next;
  for (const auto& [id, thread] : threads_) {
    if (next == nullptr || thread->deadline < next->deadline) next = thread.get();
  }
  SEXTANT_CHECK(next->deadline != Instant::Max()) << "a process hangs when it is taken down";
  return next;
}

}  // namespace sextant::simulation

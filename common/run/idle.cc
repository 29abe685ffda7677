// See idle.h.
#include "common/run/idle.h"

#include <utility>

#include "common/run/host.h"

namespace sextant::run {
namespace {

thread_local IdleWork* idle_work = nullptr;

}  // namespace

bool WhenIdle(std::function<void()> work) {
  if (current_host != nullptr) return current_host->WhenIdle(std::move(work));
  if (idle_work != nullptr) idle_work->work_.push_back(std::move(work));
  return idle_work != nullptr;
}

IdleWork::IdleWork() : outer_(std::exchange(idle_work, this)) {}
IdleWork::~IdleWork() { idle_work = outer_; }

void IdleWork::Run() {
  while (!work_.empty()) {  // work may bring more
    for (const auto& work : std::exchange(work_, {})) work();
  }
}

}  // namespace sextant::run

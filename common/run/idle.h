// WhenIdle: work for the moment at which a thread has taken in all that has come.
//
// What comes in together is so worked on together.
#pragma once

#include <functional>
#include <vector>

namespace sextant::run {

// Does `work` on the thread that is running, at its next such moment. False, and nothing is done:
// this thread has none.
bool WhenIdle(std::function<void()> work);

// Made by a thread that has such moments, which calls Run() at each. One that is made later on the
// same thread takes the work while it exists.
class IdleWork {
 public:
  IdleWork();
  ~IdleWork();
  IdleWork(const IdleWork&) = delete;
  void Run();

 private:
  friend bool WhenIdle(std::function<void()> work);
  IdleWork* const outer_;
  std::vector<std::function<void()>> work_;
};

}  // namespace sextant::run

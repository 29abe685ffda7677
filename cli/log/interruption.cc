// See interruption.h.
#include "cli/log/interruption.h"

#include <atomic>
#include <csignal>
#include <initializer_list>

namespace sextant::cli {
namespace {

std::atomic<int> interrupting_signal = 0;

}  // namespace

void CatchInterruptions() {
  struct sigaction action {};
  action.sa_handler = [](int signal) { interrupting_signal = signal; };
  action.sa_flags = static_cast<int>(SA_RESETHAND);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    struct sigaction before {};
    sigaction(signal, nullptr, &before);
    if (before.sa_handler != SIG_IGN) sigaction(signal, &action, nullptr);
  }
}

int InterruptingSignal() { return interrupting_signal; }

int ExitCodeUnlessInterrupted(int code) {
  return InterruptingSignal() != 0 ? 128 + InterruptingSignal() : code;
}

}  // namespace sextant::cli

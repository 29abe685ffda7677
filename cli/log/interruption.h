// Interruption: lets a command finish its work in order after SIGINT, SIGTERM or SIGHUP.
#pragma once

namespace sextant::cli {

// From now on, the first of these signals is only noted, and a second one ends the process. System
// calls that wait in the main thread fail with EINTR. A signal that is ignored stays ignored.
void CatchInterruptions();
// The signal that has come, or 0.
int InterruptingSignal();
// After such a signal, 128 and its number.
int ExitCodeUnlessInterrupted(int code);

}  // namespace sextant::cli

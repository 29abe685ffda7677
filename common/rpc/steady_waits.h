// Makes Abseil's timed waits, and with them gRPC's timers, run on the monotonic clock.
//
// Abseil sleeps until an absolute wall time, and gRPC's deadlines, keepalives and reconnections all
// wait that way. A clock that was set back by an hour would stop them for an hour. Abseil lets a
// program replace the semaphore on which its threads sleep, and steady_waits.cc does so.
#pragma once

namespace sextant::rpc {

// Does nothing. The reference to it makes the linker take the semaphore from the library.
void LinkSteadyWaits();

}  // namespace sextant::rpc

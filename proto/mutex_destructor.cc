// Supplies a function that Abseil leaves out of its library if that was built with NDEBUG. gRPC's
// headers call it from code that is compiled without NDEBUG, as ours is. It only serves Abseil's
// deadlock detection, which such a library does not have.
#include "absl/synchronization/mutex.h"

#ifndef NDEBUG
[[gnu::weak]] void absl::Mutex::Dtor() {}
#endif

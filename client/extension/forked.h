// Whether this process was made by fork() after its parent had connected to a cluster. gRPC's
// threads are not in it, and its sockets are the parent's: nothing of it may be used or closed
// here.
#pragma once

#include "absl/status/status.h"

namespace sextant::extension {

// Before the first connection.
void NoteConnecting();
bool IsForked();
absl::Status ForkedError();

}  // namespace sextant::extension

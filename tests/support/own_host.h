// OwnHost: where a test's server may stop and come back at the same port.
#pragma once

#include <unistd.h>

#include <string>

#include "common/base/text.h"

namespace sextant::testing {

// A loopback address of this process alone. On 127.0.0.1 an outgoing connection of any process, or
// another test's server, may take the port meanwhile.
inline std::string OwnHost() {
  const int pid = getpid();  // below 2^22
  return Text("127.", 64 + (pid >> 16), ".", pid >> 8 & 255, ".", pid & 255);
}

}  // namespace sextant::testing

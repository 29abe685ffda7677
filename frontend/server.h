// Server: a listening socket and its connections. A client that is slow, silent or gone holds a
// socket and a little memory, never a thread, and is disconnected at a limit.
#pragma once

#include <string>

namespace sextant::frontend {

class Server {
 public:
  // Drops all connections. What runs SQL for them must have ended before.
  virtual ~Server() = default;
  virtual const std::string& address() const = 0;  // as bound
};

}  // namespace sextant::frontend

// The flags that fit the HTTP listener of a compute node or an edge to a balancer in front of it.
#pragma once

#include <string>

#include "common/args/command.h"

namespace sextant::frontend {

struct HttpFlags {
  // Where libSQL's clients send the later requests of a stream. Empty: where they sent the first.
  std::string base_url;
  int idle_timeout_s = 60;
};

void AddHttpFlags(args::Command* app, HttpFlags* flags);

}  // namespace sextant::frontend

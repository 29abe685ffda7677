// What this process may use: memory, processors and open files.
#pragma once

#include <cstdint>
#include <limits>
#include <string>

namespace sextant::run {

struct CgroupLimits {
  uint64_t memory_bytes = std::numeric_limits<uint64_t>::max();
  unsigned processors = std::numeric_limits<unsigned>::max();  // A fraction counts as a whole one.
};
// Returns the lowest limits of the process's cgroups and their ancestors, of version 1 or 2.
// `root` is the folder that has proc and sys.
CgroupLimits ReadCgroupLimits(const std::string& root);

// Defaults follow these two, which are read once.
uint64_t MemoryLimit();
unsigned ProcessorLimit();
// An explicit setting may go up to this size, because a container's limit can be raised later.
uint64_t HostMemory();

uint64_t OpenFileLimit();
// Raises the soft limit to the hard one.
void RaiseOpenFileLimit();

// The lowest descriptors are reserved for the process's own files and connections. This function
// moves an accepted socket above them, and returns its descriptor. If no other is free, the socket
// stays in the reserve, so that a peer can be served and a client can be told of its refusal. If
// the reserve runs out too, the socket is closed, and the result is -1.
int PlaceAcceptedSocket(int fd);
bool IsReservedDescriptor(int fd);

}  // namespace sextant::run

// What the harness shares with the library that it preloads into a server (preload.cc).
//
// Each server maps a file of its own, which is named by its process id.
#pragma once

#include <sys/socket.h>
#include <sys/un.h>

#include <array>
#include <atomic>
#include <csignal>
#include <cstdint>
#include <cstring>

namespace sextant::fault {

// Names the folder of those files.
inline constexpr char kPreloadFolderVariable[] = "FAULT_PRELOAD_FOLDER";

// Names the socket at which a server asks where to connect instead (links.h). The request and the
// answer are one sockaddr_in each.
inline constexpr char kRedirectVariable[] = "FAULT_PRELOAD_REDIRECT";
// The address is abstract, because the path of a run's folder may be too long for a socket.
inline sockaddr_un RedirectAddress(const char* name) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  std::strncpy(address.sun_path + 1, name, sizeof address.sun_path - 2);
  return address;
}

// The thread that gets this signal stays in its handler while `is_thread_stopped` is set.
inline int StopThreadSignal() { return SIGRTMAX - 1; }

struct PreloadControl {
  std::atomic<int64_t> clock_offset_s;
  std::atomic<bool> is_disk_hung;
  std::atomic<bool> is_thread_stopped;
  // The sockets with these inodes lose what they receive. After the silence they are reset, because
  // their streams have gaps.
  std::atomic<bool> is_silent;
  std::atomic<uint32_t> socket_count;
  std::array<std::atomic<uint64_t>, 1024> sockets;
  // The server counts how often a fault has struck it.
  std::atomic<uint64_t> hits;
};

}  // namespace sextant::fault

// What the harness shares with the library that it preloads into a server (preload.cc).
//
// Each server maps a file of its own, which is named by its process id.
#pragma once

#include <array>
#include <atomic>
#include <csignal>
#include <cstdint>

namespace sextant::fault {

// Names the folder of those files.
inline constexpr char kPreloadFolderVariable[] = "FAULT_PRELOAD_FOLDER";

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

// See process_limits.h.
#include "common/run/process_limits.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <thread>
#include <vector>

#include "absl/strings/str_split.h"

namespace sextant::run {
namespace {

// A missing file and the word "max" both read as 0. Version 1 writes -1 for no quota.
void ApplyLimitsIn(const std::filesystem::path& group, CgroupLimits* limits) {
  const auto apply_memory = [limits](std::istream& text) {
    if (int64_t bytes = 0; text >> bytes && bytes > 0)
      limits->memory_bytes = std::min<uint64_t>(limits->memory_bytes, bytes);
  };
  // Above memory.high, the kernel slows a process down until it is useless.
  for (const char* const name : {"memory.limit_in_bytes", "memory.max", "memory.high"}) {
    std::ifstream file(group / name);
    apply_memory(file);
  }
  // Version 1 also gives the limit of the ancestors that a container cannot see.
  std::ifstream statistics(group / "memory.stat");
  for (std::string word; statistics >> word;) {
    if (word == "hierarchical_memory_limit") apply_memory(statistics);
  }
  int64_t quota = 0, period = 0;
  std::ifstream(group / "cpu.cfs_quota_us") >> quota;
  std::ifstream(group / "cpu.cfs_period_us") >> period;
  std::ifstream(group / "cpu.max") >> quota >> period;
  if (quota > 0 && period > 0) {
    limits->processors = std::min<int64_t>(limits->processors, (quota + period - 1) / period);
  }
}

const CgroupLimits& OwnCgroupLimits() {
  static const CgroupLimits kLimits = ReadCgroupLimits("/");
  return kLimits;
}

unsigned ProcessorsOfAffinity() {
  cpu_set_t set;
  if (sched_getaffinity(getpid(), sizeof set, &set) == 0) return CPU_COUNT(&set);
  return std::max(1u, std::thread::hardware_concurrency());
}

// The metrics server uses select(2), which takes only descriptors below 1,024.
int ReservedDescriptors() {
  return static_cast<int>(std::min<uint64_t>(OpenFileLimit() / 4, 1024));
}

}  // namespace

// A container may have its own group mounted as the root, where the path in /proc does not exist.
CgroupLimits ReadCgroupLimits(const std::string& root) {
  CgroupLimits limits;
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (fields.size() != 3) continue;
    for (const absl::string_view controller : absl::StrSplit(fields[1], ',')) {
      if (!controller.empty() && controller != "memory" && controller != "cpu") continue;
      std::filesystem::path group = root + "/sys/fs/cgroup/" + std::string(controller);
      ApplyLimitsIn(group, &limits);
      for (const auto& step : std::filesystem::path(fields[2]).relative_path()) {
        ApplyLimitsIn(group /= step, &limits);
      }
    }
  }
  return limits;
}

uint64_t HostMemory() {
  return static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) *
         static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

uint64_t MemoryLimit() {
  return std::min(HostMemory(), OwnCgroupLimits().memory_bytes) >> 20 << 20;
}

unsigned ProcessorLimit() {
  static const unsigned kLimit = std::min(ProcessorsOfAffinity(), OwnCgroupLimits().processors);
  return kLimit;
}

uint64_t OpenFileLimit() {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  return files.rlim_cur;
}

void RaiseOpenFileLimit() {
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0) return;
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
}

// The kernel has given the socket the lowest free number, so all lower ones are in use.
int PlaceAcceptedSocket(int fd) {
  const int reserved = ReservedDescriptors();
  const int moved = fcntl(fd, F_DUPFD_CLOEXEC, reserved);
  if (moved < 0 && fd < reserved / 4 * 3) return fd;
  close(fd);
  return moved;
}

bool IsReservedDescriptor(int fd) { return fd < ReservedDescriptors(); }

}  // namespace sextant::run

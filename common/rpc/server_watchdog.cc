// See server_watchdog.h.
#include "common/rpc/server_watchdog.h"

#include <spdlog/spdlog.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "common/rpc/flags.h"
#include "common/rpc/log_queue.h"
#include "common/rpc/logging.h"
#include "common/rpc/own_threads.h"
#include "common/run/watchdog.h"

namespace sextant::rpc {
namespace {

// Logging a stack needs locks that the stuck thread may hold. SIGALRM then ends the process.
constexpr unsigned kDumpTimeoutSeconds = 10;
constexpr int kMaxDescriptors = 1 << 20;

std::string NameOfPart(const run::WatchedThread& watched, const std::string& thread,
                       const std::string& folder) {
  if (watched.task == run::Task::kDisk) return "disk " + folder;
  return watched.task == run::Task::kPool ? Text("pool ", watched.pool) : "thread " + thread;
}

void PublishStuckParts(const std::set<std::string>& found, bool is_disk_stuck) {
  const std::vector<std::string> parts(found.begin(), found.end());
  if (parts == run::StuckParts()) return;
  run::SetStuckParts(parts, is_disk_stuck);
  if (parts.empty()) return spdlog::info("the server is no longer stuck");
  spdlog::warn("the server is stuck{}", Fields("parts", absl::StrJoin(parts, ", ")));
}

// A thread that hangs in a system call keeps the descriptors open after the exit. Peers must not
// take that for a live server. Files stay open, so that no successor gets their locks too early.
void ShutDownSockets() {
  const auto end = std::min<int64_t>(sysconf(_SC_OPEN_MAX), kMaxDescriptors);
  for (int fd = STDERR_FILENO + 1; fd < end; ++fd) shutdown(fd, SHUT_RDWR);
}

[[noreturn]] void LogStacksAndExit(const std::map<int, OwnThread>& threads,
                                   const std::set<std::string>& parts) {
  // Linux discards a signal without a handler for process 1, which a server in a container is.
  std::signal(SIGALRM, [](int) { _exit(kExitFailure); });
  for (const auto& [id, thread] : threads) {
    alarm(kDumpTimeoutSeconds);
    spdlog::error("stack of a thread{}",
                  Fields("thread", thread.name, "id", id, "stack", StackOfThread(id)));
  }
  spdlog::error("the server stays stuck, and is exiting{}",
                Fields("parts", absl::StrJoin(parts, ", ")));
  ShutDownSockets();
  FlushLog();
  _exit(kExitFailure);
}

}  // namespace

ServerWatchdog::ServerWatchdog(WatchdogOptions options)
    : options_(std::move(options)), detector_(options_.interval) {
  if (std::getenv("TEST_SEXTANT_FORBID_WAITS") != nullptr) run::ForbidWaitsInCallbacks();
  run::BeginWatching();
  task_.Start(
      "watchdog", [this] { return Check(); }, options_.interval);
}

absl::Duration ServerWatchdog::Check() {
  std::map<int, run::WatchedThread> watched = run::WatchedThreads();
  const bool is_beat_missed = std::ranges::any_of(watched, [this](const auto& entry) {
    return detector_.HasMissedBeat(entry.first, entry.second.beats);
  });
  // Reading every state is expensive, and a thread may beat and go to sleep meanwhile.
  threads_ = is_beat_missed ? ReadOwnThreads() : RefreshOwnThreads(std::move(threads_));
  if (is_beat_missed) watched = run::WatchedThreads();
  std::map<int, OwnThread> threads = threads_;
  for (const auto& [id, thread] : watched) {
    OwnThread& own = threads.try_emplace(id, OwnThread{Text(id), {}}).first->second;
    own.sample.beats = thread.beats;
    own.sample.is_syncing = thread.task == run::Task::kDisk;
  }
  run::StuckDetector::Samples samples;
  for (const auto& [id, thread] : threads) samples[id] = thread.sample;

  std::set<std::string> parts;
  bool is_disk_stuck = false;
  absl::Duration longest;
  for (const auto& [id, stuck_for] : detector_.Add(std::move(samples))) {
    if (stuck_for < options_.report_after) continue;
    parts.insert(NameOfPart(watched[id], threads[id].name, options_.folder));
    is_disk_stuck |= threads[id].sample.is_syncing;
    longest = std::max(longest, stuck_for);
  }
  PublishStuckParts(parts, is_disk_stuck);
  if (longest >= options_.exit_after) LogStacksAndExit(threads, parts);
  return options_.interval;
}

}  // namespace sextant::rpc

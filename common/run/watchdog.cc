// See watchdog.h.
#include "common/run/watchdog.h"

#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <mutex>
#include <string_view>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/check.h"
#include "common/run/clock.h"
#include "common/run/host.h"

namespace sextant::run {
namespace {

// An event loop may wait this long for an answer, to save a hand-off (quick_wait.h).
constexpr absl::Duration kHarmlessWait = absl::Milliseconds(1);
// The threads on which gRPC runs callbacks, as far as Linux keeps their names.
constexpr std::array<std::string_view, 5> kGrpcThreads = {
    "nexting_thread", "default-executo", "resolver-execut", "grpc_global_tim", "event_engine"};

// Only its own thread writes it.
struct ThreadRecord {
  std::atomic<Task> task = Task::kUndeclared;
  std::atomic<const char*> pool = "";
  std::atomic<uint64_t> beats = 0;
};
constinit thread_local ThreadRecord own_record;

std::atomic<bool> is_watching = false;
std::atomic<bool> forbids_waits = false;
std::atomic<bool> is_any_stuck = false;
std::atomic<bool> has_stuck_disk = false;

struct WatchList {
  std::mutex mutex;
  std::map<int, const ThreadRecord*> threads;
  std::vector<std::string> stuck;
};

// It is never destroyed, because threads may use it while the process exits.
WatchList& TheWatchList() {
  static auto* const list = new WatchList;
  return *list;
}

// Keeps a thread in the list until the thread ends.
struct WatchListEntry {
  WatchListEntry() {
    const std::lock_guard lock(TheWatchList().mutex);
    TheWatchList().threads[gettid()] = &own_record;
  }
  ~WatchListEntry() {
    const std::lock_guard lock(TheWatchList().mutex);
    TheWatchList().threads.erase(gettid());
  }
};

void Declare(Task task, const char* pool) {
  own_record.task.store(task, std::memory_order_relaxed);
  own_record.pool.store(pool, std::memory_order_relaxed);
}

}  // namespace

std::vector<std::string> StuckParts() {
  if (!is_any_stuck) return {};
  const std::lock_guard lock(TheWatchList().mutex);
  return TheWatchList().stuck;
}

bool IsDiskStuck() { return has_stuck_disk; }

absl::Status CheckNothingIsStuck() {
  const std::vector<std::string> parts = StuckParts();
  if (parts.empty()) return absl::OkStatus();
  return absl::UnavailableError("this server is stuck: " + absl::StrJoin(parts, ", "));
}

// All simulated threads share one real thread, and so its record.
Watched::Watched(Task task, const char* pool) : is_simulated_(current_host != nullptr) {
  if (is_simulated_) return;
  if (task != Task::kLongWork && is_watching) {
    static thread_local const WatchListEntry entry;
  }
  outer_task_ = own_record.task.load(std::memory_order_relaxed);
  outer_pool_ = own_record.pool.load(std::memory_order_relaxed);
  Beat();
  Declare(task, pool);
}

Watched::~Watched() {
  if (is_simulated_) return;
  Beat();
  Declare(outer_task_, outer_pool_);
}

void Watched::Beat() const {
  if (is_simulated_) return;
  const uint64_t beats = own_record.beats.load(std::memory_order_relaxed);
  own_record.beats.store(beats + 1, std::memory_order_relaxed);
}

Instant Watched::NextBeat() const {
  if (!is_watching || is_simulated_) return Instant::Max();
  // All idle threads beat at the same instants, so that they share one wake-up of the processor.
  const Instant now = Now();
  return now + (kBeatInterval - (now - Instant()) % kBeatInterval);
}

void ForbidWaitsInCallbacks() { forbids_waits = true; }

void CheckMayWait(absl::Duration limit) {
  if (!forbids_waits || limit <= kHarmlessWait) return;
  std::array<char, 16> name{};
  pthread_getname_np(pthread_self(), name.data(), name.size());
  const Task task = own_record.task;
  const bool is_of_grpc =
      task == Task::kUndeclared && std::ranges::count(kGrpcThreads, name.data()) > 0;
  SEXTANT_CHECK(task != Task::kEventLoop && !is_of_grpc)
      << "thread " << name.data() << " runs callbacks, so it must not wait or join a thread";
}

void BeginWatching() { is_watching = true; }

bool IsWatching() { return is_watching; }

std::map<int, WatchedThread> WatchedThreads() {
  std::map<int, WatchedThread> threads;
  const std::lock_guard lock(TheWatchList().mutex);
  for (const auto& [id, record] : TheWatchList().threads) {
    const WatchedThread thread{record->task, record->pool, record->beats};
    if (thread.task != Task::kUndeclared && thread.task != Task::kLongWork) threads[id] = thread;
  }
  return threads;
}

void SetStuckParts(std::vector<std::string> parts, bool is_disk_stuck) {
  const std::lock_guard lock(TheWatchList().mutex);
  is_any_stuck = !parts.empty();
  has_stuck_disk = is_disk_stuck;
  TheWatchList().stuck = std::move(parts);
}

}  // namespace sextant::run

// See own_threads.h.
#include "common/rpc/own_threads.h"

#include <dlfcn.h>
#include <execinfo.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>
#include <ctime>
#include <filesystem>
#include <utility>
#include <vector>

#include "absl/debugging/symbolize.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/run/poll.h"

namespace sextant::rpc {
namespace {

constexpr char kTaskFolder[] = "/proc/self/task";
// A thread that wakes only for microseconds must not count as one that runs.
constexpr absl::Duration kCpuTimeUnit = absl::Milliseconds(10);
constexpr int kMaxFrames = 48;
constexpr int kHandlerFrames = 2;  // RecordOwnStack, and the return from the signal
constexpr absl::Duration kStackTimeout = absl::Milliseconds(250);

std::array<void*, kMaxFrames> stack_frames;
std::atomic<int> stack_wanted_of = 0;
std::atomic<int> stack_depth = 0;

// A signal that arrives after its timeout must not overwrite the stack of another thread.
void RecordOwnStack(int /*signal*/) {
  int own = gettid();
  if (!stack_wanted_of.compare_exchange_strong(own, 0)) return;
  stack_depth = backtrace(stack_frames.data(), kMaxFrames);
}

// A stripped program has no names, but addr2line finds them for the offsets.
std::string NameOfFrame(void* address) {
  std::array<char, 256> name{};
  if (absl::Symbolize(address, name.data(), name.size())) return name.data();
  Dl_info object{};
  if (dladdr(address, &object) == 0) return "?";
  return absl::StrFormat("%s+%#x", std::filesystem::path(object.dli_fname).filename().string(),
                         static_cast<char*>(address) - static_cast<char*>(object.dli_fbase));
}

run::ThreadSample::State StateOfLetter(absl::string_view letter) {
  using State = run::ThreadSample::State;
  if (letter == "R") return State::kRunnable;
  if (letter == "D") return State::kInDiskWait;
  return letter == "T" || letter == "t" ? State::kStopped : State::kSleeping;
}

// Returns false if the thread has ended.
bool ReadCpuTime(int id, OwnThread* thread) {
  // This is Linux's encoding. pthread_getcpuclockid() needs a handle, which libraries do not give.
  constexpr clockid_t kSchedulerClockOfThread = 6;
  timespec time{};
  if (clock_gettime((~id * 8) | kSchedulerClockOfThread, &time) != 0) return false;
  thread->exact_cpu_time = absl::DurationFromTimespec(time);
  thread->sample.cpu_time = absl::Trunc(thread->exact_cpu_time, kCpuTimeUnit);
  return true;
}

// The line is "ID (NAME) STATE ...", see proc(5).
bool ReadNameAndState(int id, OwnThread* thread) {
  const std::string stat = file::Read(Text(kTaskFolder, "/", id, "/stat")).value_or("");
  const size_t open = stat.find(" ("), close = stat.rfind(") ");
  if (open == std::string::npos || close == std::string::npos) return false;
  thread->name = stat.substr(open + 2, close - open - 2);
  thread->sample.state = StateOfLetter(stat.substr(close + 2, 1));
  return true;
}

// A sleeping thread has to run in order to stop, so its state is not read until it has run.
bool RefreshThread(int id, OwnThread* thread) {
  using State = run::ThreadSample::State;
  const absl::Duration before = thread->exact_cpu_time;
  if (!ReadCpuTime(id, thread)) return false;
  if (thread->exact_cpu_time != before) {
    thread->sample.state = State::kUnknown;
    return true;
  }
  return thread->sample.state == State::kSleeping || ReadNameAndState(id, thread);
}

}  // namespace

std::map<int, OwnThread> ReadOwnThreads() {
  std::map<int, OwnThread> threads;
  std::error_code error;
  for (std::filesystem::directory_iterator task(kTaskFolder, error);
       !error && task != std::filesystem::directory_iterator(); task.increment(error)) {
    int id = 0;
    OwnThread thread;
    // The time comes first, so that a later change of the state shows in the next time.
    if (absl::SimpleAtoi(task->path().filename().string(), &id) && ReadCpuTime(id, &thread) &&
        ReadNameAndState(id, &thread)) {
      threads[id] = std::move(thread);
    }
  }
  threads.erase(gettid());
  return threads;
}

std::map<int, OwnThread> RefreshOwnThreads(std::map<int, OwnThread> threads) {
  constexpr size_t kOtherLinks = 3;  // the folder has two, and one for the calling thread
  std::error_code error;
  if (std::filesystem::hard_link_count(kTaskFolder, error) != threads.size() + kOtherLinks) {
    return ReadOwnThreads();
  }
  for (auto& [id, thread] : threads) {
    if (!RefreshThread(id, &thread)) return ReadOwnThreads();
  }
  return threads;
}

std::string StackOfThread(int id) {
  void* first = nullptr;
  backtrace(&first, 1);  // loads the unwinder, which a signal handler must not do
  std::signal(SIGRTMIN, RecordOwnStack);
  stack_depth = 0;
  stack_wanted_of = id;
  tgkill(getpid(), id, SIGRTMIN);
  if (!run::PollUntil(kStackTimeout, absl::Milliseconds(1), [] { return stack_depth > 0; })) {
    return "in the kernel at " + file::Read(Text(kTaskFolder, "/", id, "/wchan")).value_or("?");
  }
  std::vector<std::string> names;
  for (int i = kHandlerFrames; i < stack_depth; ++i) names.push_back(NameOfFrame(stack_frames[i]));
  return absl::StrJoin(names, " < ");
}

}  // namespace sextant::rpc

// See own_threads.h.
#include "common/rpc/own_threads.h"

#include <dlfcn.h>
#include <execinfo.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>
#include <filesystem>
#include <vector>

#include "absl/debugging/symbolize.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/run/poll.h"

namespace sextant::rpc {
namespace {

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

// The line is "ID (NAME) STATE ...", see proc(5).
void AddThread(const std::string& stat, std::map<int, OwnThread>* threads) {
  constexpr size_t kUserTime = 11, kSystemTime = 12;  // counted from the state
  const size_t open = stat.find(" ("), close = stat.rfind(") ");
  if (open == std::string::npos || close == std::string::npos) return;
  const std::vector<absl::string_view> fields = absl::StrSplit(
      absl::string_view(stat).substr(close + 2), absl::MaxSplits(' ', kSystemTime + 1));
  int id = 0;
  int64_t user = 0, system = 0;
  if (fields.size() <= kSystemTime || !absl::SimpleAtoi(stat.substr(0, open), &id) ||
      !absl::SimpleAtoi(fields[kUserTime], &user) ||
      !absl::SimpleAtoi(fields[kSystemTime], &system)) {
    return;
  }
  (*threads)[id] = {
      stat.substr(open + 2, close - open - 2),
      {StateOfLetter(fields[0]), absl::Seconds(user + system) / sysconf(_SC_CLK_TCK)}};
}

}  // namespace

std::map<int, OwnThread> ReadOwnThreads() {
  std::map<int, OwnThread> threads;
  std::error_code error;
  for (std::filesystem::directory_iterator task("/proc/self/task", error);
       !error && task != std::filesystem::directory_iterator(); task.increment(error)) {
    AddThread(file::Read(task->path() / "stat").value_or(""), &threads);
  }
  threads.erase(gettid());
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
    return "in the kernel at " + file::Read(Text("/proc/self/task/", id, "/wchan")).value_or("?");
  }
  std::vector<std::string> names;
  for (int i = kHandlerFrames; i < stack_depth; ++i) names.push_back(NameOfFrame(stack_frames[i]));
  return absl::StrJoin(names, " < ");
}

}  // namespace sextant::rpc

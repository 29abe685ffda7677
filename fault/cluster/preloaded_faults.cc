// See preloaded_faults.h.
#include "fault/cluster/preloaded_faults.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <filesystem>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/run/poll.h"

namespace sextant::fault {
namespace {

constexpr absl::Duration kStrikeTimeout = absl::Seconds(60);
// After a step back, timers that follow the wall clock go on working for a while.
constexpr absl::Duration kUntilTimersStop = absl::Seconds(5);

// The entries of /proc/PID/`folder`.
std::vector<std::filesystem::path> ProcEntries(cli::ProcessId server, const char* folder) {
  std::vector<std::filesystem::path> paths;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(Text("/proc/", server.pid, "/", folder), error);
       !error && entry != end(entry); entry.increment(error)) {
    paths.push_back(entry->path());
  }
  return paths;
}

void SilenceSockets(cli::ProcessId server, PreloadControl* control) {
  control->is_silent = true;
  uint32_t count = 0;
  for (const std::filesystem::path& path : ProcEntries(server, "fd")) {
    struct stat file {};
    if (stat(path.c_str(), &file) != 0 || !S_ISSOCK(file.st_mode)) continue;
    if (count < control->sockets.size()) control->sockets[count++] = file.st_ino;
  }
  control->socket_count = count;
}

absl::Status StopThread(const Step& step, cli::ProcessId server, PreloadControl* control) {
  control->is_thread_stopped = true;
  std::vector<pid_t> threads;
  for (const std::filesystem::path& task : ProcEntries(server, "task")) {
    if (file::Read(task / "comm").value_or("") != step.thread + "\n") continue;
    threads.push_back(std::stoi(task.filename()));
  }
  if (threads.empty()) return absl::NotFoundError(Text("the server has no thread ", step.thread));
  if (tgkill(server.pid, threads[step.seed % threads.size()], StopThreadSignal()) == 0) {
    return absl::OkStatus();
  }
  return file::Error("stop the thread", step.thread, errno);
}

}  // namespace

absl::StatusOr<std::unique_ptr<PreloadedFaults>> PreloadedFaults::Make(const std::string& folder) {
  RETURN_IF_ERROR(file::MakePrivateDirectory(folder));
  // The run's folder may forbid executable files, or have a name that LD_PRELOAD cannot hold.
  const int library = memfd_create("sextant-fault-preload", MFD_CLOEXEC);
  if (library < 0) return file::Error("make", "a file in memory", errno);
  std::unique_ptr<PreloadedFaults> faults(new PreloadedFaults(folder, library));
  const std::string_view bytes = PreloadLibrary();
  if (write(library, bytes.data(), bytes.size()) != std::ssize(bytes)) {
    return file::Error("write", "a file in memory", errno);
  }
  return faults;
}

PreloadedFaults::~PreloadedFaults() {
  for (const auto& [pid, control] : controls_) munmap(control, sizeof *control);
  close(library_);
}

std::vector<std::string> PreloadedFaults::environment() const {
  return {Text("LD_PRELOAD=/proc/", getpid(), "/fd/", library_),
          Text(kPreloadFolderVariable, "=", folder_)};
}

absl::StatusOr<PreloadControl*> PreloadedFaults::ControlOf(cli::ProcessId server) {
  if (controls_.contains(server.pid)) return controls_[server.pid];
  const auto shared = file::File::Open(Text(folder_, "/", server.pid), O_RDWR);
  if (!shared.ok() || shared->Size().value_or(0) != sizeof(PreloadControl)) {
    return absl::FailedPreconditionError(
        Text("process ", server.pid, " has not loaded the library of faults; see its log"));
  }
  void* const memory =
      mmap(nullptr, sizeof(PreloadControl), PROT_READ | PROT_WRITE, MAP_SHARED, shared->fd(), 0);
  if (memory == MAP_FAILED) return file::Error("map", shared->path(), errno);
  return controls_[server.pid] = static_cast<PreloadControl*>(memory);
}

absl::Status PreloadedFaults::Inflict(const Step& step,
                                      const std::vector<cli::ProcessId>& servers) {
  SEXTANT_CHECK(servers.size() == step.targets.size());
  for (const cli::ProcessId server : servers) {
    ASSIGN_OR_RETURN(PreloadControl* const control, ControlOf(server));
    control->hits = 0;
    if (step.fault == Fault::kSilenceChannels) SilenceSockets(server, control);
    if (step.fault == Fault::kHangDisk) control->is_disk_hung = true;
    if (step.fault == Fault::kStopThread) RETURN_IF_ERROR(StopThread(step, server, control));
    if (step.fault == Fault::kStepClock) control->clock_offset_s = absl::ToInt64Seconds(step.delay);
  }
  if (step.fault == Fault::kStepClock) {
    if (step.delay < absl::ZeroDuration()) run::Pause(kUntilTimersStop);
    return absl::OkStatus();
  }
  for (size_t i = 0; i < servers.size(); ++i) {
    const auto has_struck = [&] { return controls_[servers[i].pid]->hits > 0; };
    if (run::PollUntil(kStrikeTimeout, absl::Milliseconds(5), has_struck)) continue;
    return absl::DeadlineExceededError(Text("the fault has no effect on ", step.targets[i]));
  }
  return absl::OkStatus();
}

absl::Status PreloadedFaults::Mend(const Step& step, const std::vector<cli::ProcessId>& servers) {
  for (const cli::ProcessId server : servers) {
    ASSIGN_OR_RETURN(PreloadControl* const control, ControlOf(server));
    if (step.fault == Fault::kSilenceChannels) control->is_silent = false;
    if (step.fault == Fault::kHangDisk) control->is_disk_hung = false;
    if (step.fault == Fault::kStopThread) control->is_thread_stopped = false;
    if (step.fault == Fault::kStepClock) control->clock_offset_s = 0;
  }
  return absl::OkStatus();
}

}  // namespace sextant::fault

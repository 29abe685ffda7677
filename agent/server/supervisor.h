// Supervisor: keeps the processes of a machine's servers as its plan says.
//
// A server runs in a session of its own, so it outlives a crashed agent. The next agent finds it by
// its command line.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "agent/server/server_plan.h"
#include "common/base/backoff.h"
#include "common/base/instant.h"
#include "common/process/process.h"

namespace sextant::fleet {

class Supervisor {
 public:
  Supervisor(std::string dir, bool forwards_logs);

  // Starts what is wanted, is not held and does not run, with a growing delay after crashes. Stops
  // the others. It does not wait for a process.
  void Reconcile(const std::vector<ServerSpec>& wanted);
  // `spec.server`, with what is known of its process.
  ServerReport Describe(const ServerSpec& spec);
  std::vector<std::string> RunningKeys() const;
  // Whether a process has just started, or is about to start or end.
  bool is_changing() const;

  // NOT_FOUND: no such server is wanted.
  // `prepare` runs first, if it is given. ABORTED: the server then has another process.
  absl::Status Restart(const v1::RestartRequest& request,
                       const std::function<absl::Status()>& prepare = nullptr);
  // Waits for the edge, then the compute nodes, and then the storage nodes to end. With
  // `keeps_static`, those stay that may have the TLS files of their own configuration.
  void StopAll(bool keeps_static);

 private:
  struct Process {
    std::optional<ServerSpec> wanted;
    cli::ProcessId id;  // pid 0: it does not run
    Instant started_at = Instant::Min();
    std::optional<Instant> kill_at;  // set while it is asked to stop
    Instant next_start = Instant::Min();
    Backoff delays{absl::Milliseconds(100), absl::Seconds(20)};
    uint32_t crashes = 0;
    uint64_t log_begin = 0;
    std::string last_words;  // before it crashed
    std::string last_exit;
    std::string log_file;
    uint64_t forwarded = 0;  // So many bytes of that file are dealt with.
  };

  void Forward(Process* process) const;
  static void NoteExit(Process* process, Instant now);
  static void Launch(Process* process, Instant now);
  static void AskToStop(Process* process, Instant kill_at);
  std::string VersionOf(cli::ProcessId process);

  const std::string dir_;
  const bool forwards_logs_;
  mutable std::mutex mutex_;                                          // of what follows
  std::map<std::string, Process> processes_;                          // by key
  std::map<std::tuple<dev_t, ino_t, time_t>, std::string> versions_;  // by program
};

}  // namespace sextant::fleet

// Harness: kills, pauses and watches servers, and cuts their links and their power.
//
// Every scenario injects these faults here. A subclass starts its servers, and lists them.
//
// Methods of one thread at a time, except EndServers.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/process/process.h"
#include "fault/cluster/disks.h"
#include "fault/cluster/links.h"
#include "fault/cluster/preloaded_faults.h"

namespace sextant::fault {

using Names = std::vector<std::string>;

class Harness {
 public:
  virtual ~Harness() = default;

  // These three wait until every process of those names is in its new state.
  absl::Status Kill(const Names& names);
  absl::Status Pause(const Names& names) { return BringTo(cli::ProcessState::kPaused, names); }
  absl::Status Resume(const Names& names) { return BringTo(cli::ProcessState::kRunning, names); }
  // Kills all servers, after which Launch starts none. Returns how many ran.
  size_t EndServers();

  // The servers of that name may be down from now on.
  void ExpectEnd(const std::string& name) { down_.insert(name); }
  // An error names a server that has ended unexpectedly, with the end of its log.
  virtual absl::Status CheckProcesses() const;
  // Reports all such servers, and each only once.
  Names TakeUnexpectedEnds();
  // Repeats `check` until it returns OK. An error is its last one, or that of CheckProcesses.
  absl::Status Await(absl::Duration timeout, absl::Duration interval,
                     const std::function<absl::Status()>& check) const;

  // An empty fault heals the links.
  absl::Status SetLinks(const Names& names, const Names& others, const LinkFault& fault);
  // Kills the servers, and discards what was not synced to `disks`.
  absl::Status CutPower(const Names& names, const Names& disks);
  // Mounts the disks again. `seed` decides what is left of their write caches.
  absl::Status RestorePower(const Names& disks, uint64_t seed);

  // These two exist only if the subclass has made them.
  Disks& disks() { return *disks_; }
  PreloadedFaults& preloaded() { return *preloaded_; }

 protected:
  struct Server {
    std::string name;  // by which faults mean it; all servers of a machine share its name
    std::string listen;
    std::string folder, node;  // as cli::LogTail takes them
    cli::ProcessId process;
    bool must_run = true;  // unless its end is expected
  };
  // EndServers calls it from any thread, but never during Launch.
  virtual std::vector<Server> Servers() const = 0;

  absl::Status Launch(const std::string& name, const cli::LaunchOptions& launch,
                      cli::ProcessId* process);
  void ExpectRunning(const std::string& name) { down_.erase(name); }
  bool IsEndExpected(const std::string& name) const { return down_.contains(name); }
  std::vector<Server> Named(const Names& names) const;
  // The names whose end is not expected.
  Names Running() const;
  absl::Status MakeLinks(bool by_host);

  std::unique_ptr<Links> links_;
  std::unique_ptr<Disks> disks_;
  std::unique_ptr<PreloadedFaults> preloaded_;

 private:
  // Empty unless the server has ended unexpectedly.
  std::string DescribeEnd(const Server& server) const;
  absl::Status BringTo(cli::ProcessState wanted, const Names& names) const {
    return BringListedTo(wanted, [&] { return Named(names); });
  }
  static absl::Status BringListedTo(cli::ProcessState wanted,
                                    const std::function<std::vector<Server>()>& list);

  std::mutex launch_mutex_;  // of is_ended_, and of the process that Launch sets
  bool is_ended_ = false;
  std::set<std::string> down_;
};

}  // namespace sextant::fault

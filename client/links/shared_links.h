// SharedLinks: the few connections to each compute node on which an edge and a router have all
// their sessions. A new session costs no handshake and no round trip.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/links/shared_link.h"
#include "client/open_session.h"
#include "client/transport.h"
#include "common/run/deadline.h"
#include "common/run/periodic_task.h"
#include "common/run/thread.h"
#include "common/run/worker_pool.h"

namespace sextant::client {

class SharedLinks {
 public:
  // The node reads each link with one thread, which also runs the link's quick reads. A single link
  // would therefore limit a client to one core of the node.
  static constexpr size_t kLinksOfNode = 4;

  SharedLinks();
  // Returns the links of the process, which are never destroyed.
  static SharedLinks& OfProcess();

  // Opens a session on a link. Falls back to OpenSession if the node shares no connection.
  absl::StatusOr<std::unique_ptr<SqlStream>> Open(
      const SessionTarget& target, run::Deadline deadline,
      const std::function<void()>& on_no_channel = nullptr);
  // Connects the links that the node lacks, in the background. Links close when they have been
  // neither used nor named here for some minutes.
  void KeepWarm(const SessionTarget& target);
  // The links of a node that has fallen silent get no more sessions, and close with their last one.
  void Retire(const std::string& address);
  size_t size(const std::string& address);

 private:
  struct Node {
    std::vector<std::shared_ptr<SharedLink>> links;
    bool is_connecting = false;  // One thread at a time adds a link, and the entry stays meanwhile.
    Instant unshared_until = Instant::Min();  // No link is attempted before this time.
    Instant wanted_at;
  };

  // Returns the link with the fewest sessions, or null if the node shares no connection.
  absl::StatusOr<std::shared_ptr<SharedLink>> Choose(const SessionTarget& target, Instant deadline);
  Node& Want(const std::string& address);
  // Adds one link. The caller has set `is_connecting`.
  absl::Status AddLink(const SessionTarget& target, Instant deadline);
  void Tick();

  channel::Loop loop_{"sql-links", channel::Loop::kMostSilent};
  std::mutex mutex_;  // The mutex guards the members below.
  run::Condition connected_;
  std::map<std::string, Node> nodes_;           // by address
  std::vector<std::weak_ptr<SharedLink>> all_;  // Retired links need their ticks too.
  run::WorkerPool connectors_{"sql-connect", 1};
  run::PeriodicTask ticks_;  // The task comes last, because it uses the other members.
};

// This transport works as Network() does, but opens its sessions on the links of the process.
Transport& SharedNetwork();

}  // namespace sextant::client

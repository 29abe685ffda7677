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
  // The node reads each link with one thread, which also runs quick reads.
  static constexpr size_t kLinksOfNode = 4;

  SharedLinks();
  // Those of the process, which last until it ends.
  static SharedLinks& OfProcess();

  // As OpenSession, which it calls for a node that shares no connection.
  absl::StatusOr<std::unique_ptr<SqlStream>> Open(
      const SessionTarget& target, run::Deadline deadline,
      const std::function<void()>& on_no_channel = nullptr);
  // Connects the links that the node lacks, in the background. Links close when they have been
  // neither used nor named here for some minutes.
  void KeepWarm(const SessionTarget& target);
  // The node has fallen silent. Its links get no more sessions, and close with their last one.
  void Retire(const std::string& address);
  size_t size(const std::string& address);

 private:
  struct Node {
    std::vector<std::shared_ptr<SharedLink>> links;
    bool is_connecting = false;
    Instant unshared_until = Instant::Min();  // it has shared no connection lately
    Instant wanted_at;
  };

  // Null: the node shares none.
  absl::StatusOr<std::shared_ptr<SharedLink>> Choose(const SessionTarget& target, Instant deadline);
  Node& Want(const std::string& address);
  // Adds one link, for whoever has set `is_connecting`.
  absl::Status AddLink(const SessionTarget& target, Instant deadline);
  void Tick();

  channel::Loop loop_{"sql-links", channel::Loop::kMostSilent};
  std::mutex mutex_;  // of what follows
  run::Condition connected_;
  std::map<std::string, Node> nodes_;           // by address
  std::vector<std::weak_ptr<SharedLink>> all_;  // retired ones too
  run::WorkerPool connectors_{"sql-connect", 1};
  run::PeriodicTask ticks_;  // last: uses all of the above
};

// As Network(), over the links of the process.
Transport& SharedNetwork();

}  // namespace sextant::client

// SessionPool: SQL sessions on compute nodes, which many clients use by turns. They are carried by
// the links of the process (client/links/shared_links.h).
//
// A session goes back when whoever took it lets go of it: unless something of theirs is left on it,
// the next one gets it. The node resets last_insert_rowid() and changes() when a request names
// another client (ProxiedClient in sql.proto).
//
// Thread-safety: all methods from any thread. A session as any SqlStream.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/node_book.h"
#include "client/sql_stream.h"
#include "common/base/instant.h"

namespace sextant::edge {

class SessionPool {
 public:
  // What is known to be committed at or below, a node's sessions show at once.
  uint64_t reached(const std::string& address);

  // UNAVAILABLE, or why the node refuses: nothing was executed. `is_for_reads`: a copy may answer.
  absl::StatusOr<std::unique_ptr<client::SqlStream>> Take(const client::NodeReport& node,
                                                          bool is_for_reads,
                                                          absl::Duration patience);
  // One that is idle; null: there is none.
  std::unique_ptr<client::SqlStream> TakeIdle(const std::string& address, bool is_for_reads);
  // The node is gone, or is another one now: closes what is idle.
  void Forget(const std::string& address);
  // Ends the sessions in use, so that they continue elsewhere. A commit gets an unknown outcome.
  void Cut(const std::string& address, bool only_reads);
  // Closes what nobody has needed for a while; to be called now and then.
  void EndIdle(Instant now);
  size_t size(const std::string& address);  // idle ones and those in use

 private:
  class Lease;
  struct Session {
    std::unique_ptr<client::SqlStream> stream;
    bool is_at_writer = false;  // the node has confirmed that role, and ends the session with it
    Instant idle_since = {};
  };
  struct Node {
    std::atomic<uint64_t> reached{0};
    std::mutex mutex;           // of what follows
    std::vector<Session> idle;  // used last: at the end
    std::set<Lease*> in_use;
    uint64_t generation = 0;  // of sessions: those of an older one do not come back
  };

  std::shared_ptr<Node> Find(const std::string& address);

  std::mutex mutex_;                                    // of what follows
  std::map<std::string, std::shared_ptr<Node>> nodes_;  // by address
};

}  // namespace sextant::edge

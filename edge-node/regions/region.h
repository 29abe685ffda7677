// Region: the compute nodes of one region, which are asked all the time who they are.
//
// Only the nodes at the addresses that were given belong to it, whatever others these know of. The
// address of a balancer stands for all nodes behind it.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "common/base/instant.h"
#include "common/base/prng.h"
#include "common/rpc/status_poller.h"
#include "common/run/periodic_task.h"
#include "common/run/thread.h"
#include "edge-node/regions/region_book.h"

namespace sextant::edge {

class Region {
 public:
  // Told on a thread of the region's.
  struct Events {
    // Of each round of questions; nullopt: nobody answered.
    std::function<void(const std::optional<Measurement>&)> heard;
    // Of a node that has not answered twice in a row.
    std::function<void(const std::string& address)> lost;
    // Of a writer that has a successor, and does not end its sessions itself.
    std::function<void(const std::string& address)> replaced;
  };
  Region(const std::vector<std::string>& addresses, Events events);
  ~Region() = default;  // waits for the round under way
  Region(const Region&) = delete;

  const std::vector<std::string>& addresses() const { return addresses_; }
  // The open writer, or a node for reads; nullopt: there is none, by what was heard.
  std::optional<client::NodeReport> Pick(const Query& query);
  // Those that have answered their last poll.
  std::vector<client::NodeReport> Answering() const;
  // It broke off or refused: not picked until it is heard of again.
  void Suspect(const std::string& address);
  bool IsReplaced(const std::string& writer);  // by one of a higher epoch in its region
  // Asks before it is time to.
  void AskSoon();
  // Waits until all were asked once, or until `deadline`.
  void AwaitFirst(Instant deadline);
  // A query of a client's was sent there.
  void CountQuery() { ++queries_; }
  uint64_t queries() const { return queries_; }
  struct NodeView {
    std::string shown;    // its address for people, which names it only behind a balancer
    std::string address;  // as Pick returns it
    std::string said;
  };
  std::vector<NodeView> Nodes() const;
  // The --http-listen of each node that has answered its last poll, the writer's first.
  std::vector<std::string> HttpAddresses() const;

 private:
  // Returns the delay before the next round.
  absl::Duration PollRound();
  void RenewLookup(const std::string& address, bool answers);
  void ReportIfReplaced(const std::string& address);

  const std::vector<std::string> addresses_;
  const Events events_;
  rpc::StatusPoller poller_;  // its connections stay, so that it measures only the round trip
  std::map<std::string, int> misses_;           // in a row, by address; used by task_ alone
  std::map<std::string, Instant> renew_at_;     // of nodes that do not answer; likewise
  std::map<std::string, Instant> replaced_at_;  // of writers; likewise
  std::atomic<uint64_t> queries_{0};

  mutable std::mutex mutex_;  // of what follows
  RegionBook book_;
  std::map<std::string, std::string> http_addresses_;  // by the address that is polled
  Prng prng_;
  run::Condition round_ended_;
  int rounds_ = 0;
  run::PeriodicTask task_;  // last: uses all of the above
};

}  // namespace sextant::edge

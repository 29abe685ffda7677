// Regions: the router with what it needs to be right, and connections to where it points.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/sql_stream.h"
#include "common/base/instant.h"
#include "common/run/thread.h"
#include "edge-node/regions/region.h"
#include "edge-node/regions/session_pool.h"
#include "edge-node/router/router.h"

namespace sextant::edge {

struct RegionsOptions {
  RouterOptions router;
  // A region that has not reached a query's token within this is passed over for the next.
  absl::Duration catch_up = absl::Milliseconds(100);
};

class Regions {
 public:
  explicit Regions(const RegionsOptions& options = {})
      : options_(options), router_(options.router) {}

  // Addresses of compute nodes, HOST:PORT. Waits until they were asked once.
  void SetRegion(const std::string& name, const std::vector<std::string>& addresses);
  void RemoveRegion(const std::string& name);

  // Where the router would send `query` now.
  Decision Choose(const Query& query);
  // A session of the node that is to answer `query`. UNAVAILABLE: none is there, or none by
  // `deadline`. NOT_FOUND: the user has no route.
  absl::StatusOr<std::unique_ptr<client::SqlStream>> Open(
      const Query& query, Instant deadline, const std::function<bool()>& is_cancelled);
  // The same where nothing has to be waited for; null: Open does it.
  std::unique_ptr<client::SqlStream> OpenNow(const Query& query);
  // A router's error, with the reasons why the nodes of silent regions do not answer. It names no
  // address, because clients see it before they have logged in.
  absl::Status Explain(const absl::Status& why);
  // The node there broke off or refused.
  void Suspect(const std::string& address);
  bool IsReplaced(const std::string& writer);  // by one of a higher epoch in its region
  // Whether a promotion has left the node's region behind.
  bool IsOutdated(const std::string& address);
  // Where compute nodes serve HTTP, those of the region that writes first.
  std::vector<std::string> HttpAddresses();
  // Keeps the links to all nodes warm, and ends idle sessions.
  void EverySecond();

  // The router, for who changes or shows its routes.
  template <typename Use>
  auto WithRouter(const Use& use) {
    std::lock_guard lock(mutex_);
    return use(router_);
  }
  struct NodeView {
    std::string said;
    size_t links = 0;  // sessions
    size_t shared_links = 0;
  };
  struct Use {
    uint64_t queries = 0;                   // of clients, since start
    std::map<std::string, NodeView> nodes;  // by address
  };
  // By region, for people.
  std::map<std::string, Use> use();

 private:
  using Stream = std::unique_ptr<client::SqlStream>;

  void Heard(const std::string& name, const std::optional<Measurement>& measurement);
  std::shared_ptr<Region> Find(const std::string& name);
  std::vector<std::shared_ptr<Region>> All();
  // Null: the region does not take the query now, and the router knows.
  absl::StatusOr<Stream> TryRegion(const Decision& decision, const Query& query, Instant deadline);
  bool CatchesUp(client::SqlStream& stream, uint64_t token) const;
  // Has all regions asked, and waits until one was.
  void AwaitNews(Instant deadline);

  const RegionsOptions options_;
  SessionPool sessions_;
  std::mutex mutex_;  // of what follows
  Router router_;
  run::Condition heard_;
  uint64_t rounds_ = 0;                                     // of any region
  std::map<std::string, std::shared_ptr<Region>> regions_;  // last: their threads use the above
};

}  // namespace sextant::edge

// CatalogStore: the catalog in its database, by SQL. Each change is a compare-and-swap of the
// version, so any number of controllers and commands may use it at once.
//
// Thread-safety: one thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "agent/core/catalog.h"
#include "client/session.h"

namespace sextant::fleet {

// It may be called several times, also on a catalog that has its effect already.
using CatalogChange = std::function<absl::Status(Catalog*)>;

// The lock that keeps commands which take several steps apart.
struct CommandLock {
  int64_t id = 0;  // 0: free
  std::string holder;
  int64_t beats = 0;  // rises while its command lives
  bool operator==(const CommandLock&) const = default;
};

// Older ones are deleted.
inline constexpr int64_t kKeptEvents = 100'000;

class CatalogStore {
 public:
  // `endpoints`: compute nodes of the catalog that `stamp` is a version of.
  CatalogStore(CatalogStamp stamp, const std::vector<std::string>& endpoints,
               client::SessionOptions options);

  // Stores the first version of the plan, unless there is one.
  absl::Status Initialize(const Catalog& plan);
  // Returns the catalog as it is committed. UNAVAILABLE: it is down, and the change may or may not
  // have been made. With a `lock`, ABORTED: another command has taken that.
  absl::StatusOr<Catalog> Update(const CatalogChange& change, int64_t lock = 0);

  // The certificate authority with its key, as release 0.4.0 has stored it. Empty: there is none.
  absl::StatusOr<std::string> ReadAuthority();
  absl::Status WriteAuthority(const std::string& authority);

  absl::StatusOr<CommandLock> ReadLock();
  // Returns false if the lock is not `expected` any more.
  absl::StatusOr<bool> SwapLock(const CommandLock& expected, const CommandLock& next);
  // ABORTED: another command has taken it.
  absl::Status CheckLock(int64_t lock);

  // Creates the tables of events if the catalog lacks them. Only ReadEvents works without them.
  absl::Status InitializeEvents();
  absl::StatusOr<v1::EventBaseline> ReadEventBaseline();
  // In one transaction.
  absl::Status AppendEvents(const std::vector<v1::FleetEvent>& events,
                            const v1::EventBaseline& baseline);
  // The last `most` of those since then, the oldest first.
  absl::StatusOr<std::vector<v1::FleetEvent>> ReadEvents(absl::Time since, int64_t most);

 private:
  absl::StatusOr<Catalog> Read();
  absl::StatusOr<client::Reply> Run(std::string sql, std::vector<client::Value> parameters = {});

  const CatalogStamp stamp_;
  std::unique_ptr<client::Session> session_;
};

}  // namespace sextant::fleet

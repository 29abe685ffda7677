// Database: the pages of one volume for all connections of the process that read it: a cache, what
// is fetched ahead, and holds.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/extension/page_cache.h"
#include "client/extension/page_source.h"
#include "client/extension/read_holds.h"
#include "common/base/ids.h"
#include "common/run/thread.h"

namespace sextant::extension {

struct DatabaseOptions {
  uint64_t cache_bytes = 64 << 20;
  absl::Duration hold_after = absl::Seconds(1);
  // How long to wait for a node that shows less than a connection has seen.
  absl::Duration patience = absl::Seconds(10);
};

class Database {
 public:
  explicit Database(std::shared_ptr<PageSource> source, const DatabaseOptions& options = {});
  ~Database();

  // Page one of the newest state, but of no older one than `at_least`.
  absl::StatusOr<PageRef> ReadNewest(uint64_t at_least);
  // Returns null unless the cache has the page.
  PageRef Find(uint64_t page, uint64_t read_point);
  absl::StatusOr<PageRef> Read(uint64_t page, uint64_t read_point);
  // Starts fetching pages that will be wanted soon.
  void FetchAhead(const std::vector<PageNo>& pages, uint64_t read_point);
  // Starts no further fetches, and waits for those under way until `deadline`.
  void StopFetchingAhead(Instant deadline);

  ReadHolds& holds() { return holds_; }

 private:
  struct Batch {
    std::vector<uint64_t> pages;  // They ascend.
    uint64_t next;                // pages from `next` on are not here yet
    uint64_t read_point;
  };

  // With the mutex.
  bool IsUnderWay(uint64_t page, uint64_t read_point) const;
  void RunAhead();

  const std::shared_ptr<PageSource> source_;
  const DatabaseOptions options_;
  ReadHolds holds_;
  std::mutex mutex_;  // of what follows
  run::Condition changed_;
  PageCache cache_;
  std::list<Batch> ahead_;
  bool can_fetch_ahead_ = true;
  bool is_over_ = false;
  run::Thread thread_;
};

}  // namespace sextant::extension

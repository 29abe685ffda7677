// Scout: finds the pages that a statement will miss, by running it without waiting for them.
//
// It has a connection of its own (scout_file.h). Where a page is missing, SQLite continues on a
// stand-in (stand_ins.h). Rows, changes and errors are dropped, so only page numbers come out.
//
// Thread-safety: a pool may be used from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "common/log/lsn.h"
#include "sql/changes/page_view.h"
#include "sql/request/types.h"

namespace sextant::sql {

// Work is counted in reads of a cached page. A wait for a page is worth so many.
inline constexpr int kWorkPerWait = 256;
// One call of a function cannot be stopped, so a scout handles no larger values.
inline constexpr int kMaxScoutedValueBytes = 256 << 10;

struct ScoutedStatement {
  std::string sql;
  Verb verb = Verb::kSelect;
  std::vector<Value> parameters;
  int max_value_bytes = kMaxScoutedValueBytes;  // more if one parameter packs many values
  bool checks_foreign_keys = false;
  Lsn statistics;  // as LoadedStatistics::version()
};

struct ScoutOrder {
  const ScoutedStatement& statement;
  // Returns null for a missing page. It may wait only for the pages of the schema.
  std::function<changes::PageBytes(PageNo page, bool may_wait)> read;
  // Returns false for a missing page that was asked for before.
  std::function<bool(PageNo page)> is_new;
  std::function<bool()> is_cancelled;
  size_t max_pages = 0;
  int64_t max_work = 0;  // Each page that is found adds kWorkPerWait.
  int64_t max_memory_bytes = 0;
};

struct ScoutReport {
  std::vector<PageNo> pages;  // They are in the order of their use.
  int64_t work = 0;
  bool is_complete = false;  // The statement ran to its end.
};

class Scout;

// The connections of a volume share a few scouts, because each keeps a copy of the schema.
class ScoutPool {
 public:
  ScoutPool();
  ~ScoutPool();

  ScoutReport Run(const ScoutOrder& order);

 private:
  std::mutex mutex_;
  std::vector<std::unique_ptr<Scout>> idle_;
  absl::flat_hash_set<size_t> overrun_;  // It has the hashes of texts that could not be stopped.
};

}  // namespace sextant::sql

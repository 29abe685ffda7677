// KeyWatch: notices a shard key without a slot, such as NULL, that is written during the first
// split.
//
// A database with one shard takes any key, also during the copy. The watch follows the row changes
// meanwhile, so that the tables need not be read while writes are paused.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "client/change_stream.h"
#include "common/run/thread.h"

namespace sextant::cli {

class KeyWatch final : private client::ChangeListener {
 public:
  // Follows the commits after `lsn`, on a thread of its own. `keys`: as in a ShardMap.
  KeyWatch(const std::vector<std::string>& nodes, std::map<std::string, std::string> keys,
           uint64_t lsn);
  ~KeyWatch() override;

  // True: no commit through `lsn` has written a key without a slot. False: one has, or that is not
  // known within `timeout`.
  bool AwaitGoodKeys(uint64_t lsn, absl::Duration timeout);

 private:
  absl::Status OnSchema(changes::SchemaChange change) override;
  absl::Status OnRow(changes::RowChange change) override;
  absl::Status OnCommit(uint64_t lsn, std::optional<absl::Time> time) override;
  absl::Status OnPosition(uint64_t lsn) override;

  const std::map<std::string, std::string> keys_;
  client::ChangeStream stream_;

  std::mutex mutex_;  // of what follows
  run::Condition moved_;
  uint64_t good_through_;
  bool has_ended_ = false;

  run::Thread thread_;  // last: it uses all of the above
};

}  // namespace sextant::cli

// TableChanges: what sessions tell the StatisticsKeeper, while the setting auto_statistics is on.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"

namespace sextant::sql {

class TableChanges {
 public:
  // By the name of the table that a statement writes, in lower case. A definition has the empty
  // name.
  using Rows = absl::flat_hash_map<std::string, int64_t>;

  // The transaction that has changed them is over, so a count sees them.
  void NoteRows(const Rows& changed) {
    const std::lock_guard lock(mutex_);
    for (const auto& [table, count] : changed) rows_[table] += count;
  }
  Rows TakeRows() {
    const std::lock_guard lock(mutex_);
    return std::exchange(rows_, {});
  }

  // A session has seen this version of the schema.
  void NoteSchema(std::optional<uint32_t> version) {
    if (version.value_or(0) > schema_version_) schema_version_ = *version;
  }
  // 0: no session has seen the setting yet.
  uint32_t schema_version() const { return schema_version_; }

 private:
  std::mutex mutex_;
  Rows rows_;
  std::atomic<uint32_t> schema_version_{0};
};

}  // namespace sextant::sql

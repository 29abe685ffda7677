// ContentionWatch: how concurrent transactions got in each other's way, and by which statements.
// Statements are kept as shapes, without their values.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/base/instant.h"

namespace sextant::sql {

struct ContendedStatement {
  std::string shape;
  uint64_t conflicts = 0, lock_waits = 0;
  absl::Duration lock_wait_time;
  Instant last;
};

class ContentionWatch {
 public:
  static constexpr absl::Duration kRemembered = absl::Minutes(10);
  static constexpr size_t kMost = 50;

  struct Totals {
    uint64_t concurrent = 0;   // transactions that began so
    uint64_t escalations = 0;  // of them, those that took the write lock before COMMIT
    uint64_t replays = 0, conflicts = 0, lock_waits = 0;
    absl::Duration lock_wait_time;
  };

  void Count(uint64_t Totals::*event);
  void NoteConflict(const std::string& shape, Instant now);
  void NoteLockWait(const std::string& shape, absl::Duration time, Instant now);

  Totals totals() const;
  // Those of the last kRemembered: the most conflicts first, then the longest waits.
  std::vector<ContendedStatement> Statements(Instant now) const;

 private:
  ContendedStatement& Touch(const std::string& shape, Instant now);

  mutable std::mutex mutex_;
  Totals totals_;
  std::map<std::string, ContendedStatement> statements_;  // by shape; at most kMost
};

}  // namespace sextant::sql

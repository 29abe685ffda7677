// Stream: what the server remembers of a Hrana stream between two requests, beside its SQL session.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "frontend/hrana/request.h"
#include "sql/session/memory_budget.h"

namespace sextant::hrana {

// Of the SQL texts that one stream stores. Clients store short ones only.
inline constexpr size_t kMaxStoredBytes = 1 << 20;

class Stream {
 public:
  // ALREADY_EXISTS, RESOURCE_EXHAUSTED.
  absl::Status Store(int32_t id, std::string sql);
  void Forget(int32_t id);
  // Puts the text that is meant into `text->sql`. NOT_FOUND: none is stored under its number.
  absl::Status Resolve(SqlText* text) const;
  size_t stored_bytes() const { return stored_bytes_; }

  bool in_transaction = false;
  bool is_closed = false;

 private:
  std::map<int32_t, std::string> stored_;
  size_t stored_bytes_ = 0;
  sql::MemoryReservation memory_;
};

}  // namespace sextant::hrana

// AppendAnswer: what became of one mini-transaction of an EditBatch. Core.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "common/log/lsn.h"

namespace sextant::page {

struct AppendAnswer {
  uint64_t id = 0;
  absl::Status status;
  Lsn commit_lsn;           // only of what is durable
  bool is_unknown = false;  // despite the error it may be durable, or yet become so

  bool operator==(const AppendAnswer&) const = default;
};

}  // namespace sextant::page

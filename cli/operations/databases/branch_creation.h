// Creates a branch (docs/guides/branches.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "backup/archive/restore_point.h"
#include "cli/command/context.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::cli {

struct WantedBranch {
  std::string name;
  backup::RestorePoint as_of;
  std::optional<uint32_t> readers;
  std::optional<absl::Duration> life;
  uint64_t max_log_bytes = 0;
  absl::Duration timeout;  // for the parent's write lock, and again for the branch's nodes
};

// The parent is the database that `options` names. Returns when the branch serves.
absl::Status CreateBranch(const GlobalOptions& options, const WantedBranch& wanted);

// The consumer for which a parent keeps its log. Null: it has none of that name.
using BranchHold = v1::NamedConsumers::Consumer;
const BranchHold* FindHold(const v1::NamedConsumers& all, const std::string& name);

}  // namespace sextant::cli

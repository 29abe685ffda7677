// Gives a benchmark a volume whose pages it may overwrite, and cleans up afterwards.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "absl/status/status.h"
#include "cli/command/context.h"

namespace sextant::cli {

// `guard_lsn` is as in BenchOptions.
using ScratchWork =
    std::function<absl::Status(const GlobalOptions& volume, std::optional<uint64_t> guard_lsn)>;

// Runs `work` on a new database with a unique name. Where none can be created, it borrows the
// database of `options`. FAILED_PRECONDITION: a page of that one holds data.
absl::Status WithScratchVolume(const GlobalOptions& options, const ScratchWork& work);

}  // namespace sextant::cli

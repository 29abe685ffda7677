// `--accept-loss`: says which commits the best state that is left may lack, and asks the operator.
#pragma once

#include <optional>

#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "common/log/lsn.h"

namespace sextant::cli {

struct LossFlags {
  bool accepts_loss = false;
  bool is_confirmed = false;
};
// Returns the option --accept-loss.
args::Option* AddLossFlags(args::Command* verb, LossFlags* flags);

enum class LossUse { kExport, kRepair };
// The LSN after which the operator accepts that commits may be lost. Nullopt: the flag is absent,
// or no commit can be missing.
absl::StatusOr<std::optional<Lsn>> AcceptLoss(const GlobalOptions& options, const LossFlags& flags,
                                              LossUse use);

}  // namespace sextant::cli

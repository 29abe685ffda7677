// Steps (commit/step.h) as the statements of a request, and their answers as rows.
#pragma once

#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "common/base/ids.h"
#include "sql/request/types.h"
#include "sql/shard/commit/step.h"
#include "sql/shard/shard_name.h"

namespace sextant::shard {

struct StepCall {
  Step step;
  VolumeId home_volume = {};
};

// A step that is refused fails with this code, so that no later statement of its request runs.
inline constexpr absl::StatusCode kStepRefused = absl::StatusCode::kAlreadyExists;
// The sqlite_code of a statement that was undone, because it may wait for a row lock only once its
// transaction has yielded all write locks. It extends SQLITE_LOCKED.
inline constexpr int kMustYieldCode = 6 | (100 << 8);

// Not for kCommit and kRollback. A COMMIT must follow kDecide.
sql::Statement ToStatement(const StepCall& call);

// The one row of a step that is done.
sql::Row ToRow(const Answer& answer);
std::optional<Answer> ParseAnswer(const std::vector<sql::Row>& rows);

}  // namespace sextant::shard

// How a router talks to one shard in SQL requests: the mark that keeps a request from being routed
// again, and steps (commit/step.h) as statements.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "sql/request/types.h"
#include "sql/shard/commit/step.h"
#include "sql/shard/shard_name.h"

namespace sextant::shard {

struct Destination {
  uint64_t volume = 0;
  int64_t version = 0;  // as in Call
};

// Marks a request, which has statements, as meant for one shard alone.
void Address(sql::Request* request, Destination destination);
bool IsAddressed(const sql::Request& request);
// Removes the mark.
std::optional<Destination> TakeAddress(sql::Request* request);

struct StepCall {
  Step step;
  uint64_t home_volume = 0;
};

// A step that is refused fails with this code, so that no later statement of its request runs.
inline constexpr absl::StatusCode kStepRefused = absl::StatusCode::kAlreadyExists;

// Not for kCommit and kRollback. A COMMIT must follow kDecide.
sql::Statement ToStatement(const StepCall& call);
bool IsStep(const sql::Statement& statement);
// nullopt: it is no step, or a malformed one.
std::optional<StepCall> ParseStep(const sql::Statement& statement);

// The one row of a step that is done.
sql::Row ToRow(const Answer& answer);
std::optional<Answer> ParseAnswer(const std::vector<sql::Row>& rows);

}  // namespace sextant::shard

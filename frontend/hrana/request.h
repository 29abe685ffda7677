// What a Hrana client asks: the body of POST /v2/pipeline, /v3/pipeline and /v3/cursor, parsed.
// Fields that are not known are ignored, as the protocol wants it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "sql/request/types.h"
#include "sql/session/memory_budget.h"

namespace sextant::hrana {

// A text, or the number under which the client has stored one.
struct SqlText {
  std::string sql;
  std::optional<int32_t> id;
};

struct Stmt {
  SqlText text;
  std::vector<sql::Value> args;
  std::vector<std::pair<std::string, sql::Value>> named_args;
  bool wants_rows = true;
};

// When a step of a batch is run.
struct Condition {
  enum Kind { kOk, kError, kNot, kAnd, kOr, kIsAutocommit };
  Kind kind = kIsAutocommit;
  size_t step = 0;               // kOk, kError: of this one
  std::vector<Condition> parts;  // kNot: one; kAnd, kOr: any number
};

struct Step {
  std::optional<Condition> condition;
  Stmt stmt;
};

struct StreamRequest {
  enum Kind {
    kExecute,
    kBatch,
    kSequence,
    kDescribe,
    kStoreSql,
    kCloseSql,
    kGetAutocommit,
    kClose
  };
  Kind kind = kClose;
  std::vector<Step> steps;  // kExecute: one; kBatch
  SqlText text;  // kSequence, kDescribe; with both parts kStoreSql; with its id kCloseSql
};
// "execute", "batch", ...: the type of a request and of its response.
const char* NameOf(StreamRequest::Kind kind);

struct Body {
  std::string baton;  // empty: a new stream
  std::vector<StreamRequest> requests;
  sql::MemoryReservation memory;  // of the requests: to be kept until they are done
};

// INVALID_ARGUMENT: what is wrong, and where. RESOURCE_EXHAUSTED: --sql-memory is used up.
absl::StatusOr<Body> ParsePipeline(std::string_view json);
// One kBatch.
absl::StatusOr<Body> ParseCursor(std::string_view json);

}  // namespace sextant::hrana

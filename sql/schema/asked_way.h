// The rule for ALGORITHM and LOCK, which judges them by the work that a change needs. Core.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "sql/schema/method.h"
#include "sql/schema/table.h"

namespace sextant::schema {

// Returns MySQL's error 1846, or a warning, which is empty if the clauses are kept.
absl::StatusOr<std::string> JudgeAskedWay(const AskedWay& way, const Method& method, bool is_large);

}  // namespace sextant::schema

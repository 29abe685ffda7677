// The rule of ONLY_FULL_GROUP_BY: a query with groups may show a column outside an aggregate only
// if that has one value in each group.
#pragma once

#include "absl/status/status.h"
#include "frontend/dialect/tree.h"
#include "frontend/dialect/types.h"

namespace sextant::mysql {

// MySQL's error 1055 or 1140. The names must be resolved, and `limits` may be null. A query passes
// where the keys are not known: with a view, a derived table, USING or NATURAL.
absl::Status CheckGrouping(const SelectCore& core, const Limits* limits, const Typer& typer);

}  // namespace sextant::mysql

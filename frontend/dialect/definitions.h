// Statements that change the schema.
#pragma once

#include "absl/status/statusor.h"
#include "frontend/dialect/cursor.h"
#include "frontend/dialect/translate.h"

namespace sextant::mysql {

// The cursor is at the first word. `schema` is null in a frontend.
absl::StatusOr<Plan> TranslateDefinition(Cursor& cursor, Schema* schema);

}  // namespace sextant::mysql

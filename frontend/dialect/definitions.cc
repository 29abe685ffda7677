// See definitions.h.
#include "frontend/dialect/definitions.h"

#include "frontend/dialect/printer.h"

namespace sextant::mysql {

absl::StatusOr<Plan> TranslateDefinition(Cursor& cursor, Schema*) {
  return Plan{.effect = Plan::kDefines, .sql = {.sql = CopyRest(cursor)}};
}

}  // namespace sextant::mysql

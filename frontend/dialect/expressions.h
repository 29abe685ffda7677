// From MySQL's expressions and clauses to SQLite's, token by token.
#pragma once

#include <string_view>

#include "absl/status/statusor.h"
#include "frontend/dialect/tokens.h"
#include "frontend/dialect/variables.h"

namespace sextant::mysql {

// Functions, variables, LIKE, information_schema, INSERT IGNORE, ON DUPLICATE KEY UPDATE, and what
// SELECT has beside. Columns keep the names that MySQL gives them: the text, as in `source`.
// Takes linear time and does not recurse. `takes_parameters`: see Renderer.
absl::StatusOr<Rendered> TranslateExpressions(const Tokens& tokens, std::string_view source,
                                              const Session& session, bool takes_parameters,
                                              TokenMemory* memory);

// The column definitions and options of CREATE TABLE and ALTER TABLE.
absl::StatusOr<Tokens> TranslateDefinition(const Tokens& tokens, TokenMemory* memory);

}  // namespace sextant::mysql

// Many clients write values into the text of a statement. Such statements share the plan of a text
// that has parameters in their place. MySQL's mostly have them already
// (frontend/dialect/literals.h). Core.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "sql/request/value.h"

namespace sextant::shard {

struct Parameterized {
  std::string sql;
  // Good only for finding slots: texts are in lower case, and a real or hexadecimal has none.
  sql::Row values;
};

// Replaces the numbers, strings and blobs that are operands of a comparison, an assignment or a
// sum. nullopt: there are none, or the statement has parameters of its own.
std::optional<Parameterized> Parameterize(std::string_view sql);

}  // namespace sextant::shard

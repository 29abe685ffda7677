// SQL values and texts in Hrana's JSON: {"type": "integer", "value": "42"}. Integers are strings,
// for most languages read JSON's numbers as doubles; blobs are base64.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "frontend/json_document.h"
#include "sql/request/types.h"

namespace sextant::hrana {

// INVALID_ARGUMENT: what is wrong with it.
absl::StatusOr<sql::Value> ParseValue(const frontend::JsonValue& value);

// Text that is not UTF-8 goes as a blob, so that it arrives as it is.
void AppendValue(const sql::Value& value, std::string* out);
// [value, ...]
void AppendRow(const sql::Row& row, std::string* out);
// A JSON string; bytes that are no UTF-8 are replaced.
void AppendText(std::string_view text, std::string* out);
// The same, or null where the text is empty.
void AppendTextOrNull(std::string_view text, std::string* out);

}  // namespace sextant::hrana

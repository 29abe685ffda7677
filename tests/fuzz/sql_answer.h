// What SQL might answer, by fuzz bytes; for the targets of the protocols.
#pragma once

#include <string>

#include "common/base/check.h"
#include "common/base/utf8.h"
#include "sql/request/types.h"
#include "tests/fuzz/fuzz_input.h"

namespace sextant::fuzz {

inline sql::Response AnswerTo(const sql::Request& request, FuzzInput* input) {
  sql::Response response{.in_transaction = input->Flag(), .is_last = true};
  response.has_state = input->Flag();
  for (const sql::Statement& statement : request.statements) {
    SEXTANT_CHECK(IsUtf8(statement.sql) && statement.sql.find('\0') == std::string::npos);
    sql::StatementResult& result = response.results.emplace_back();
    if (!input->Flag()) continue;
    result.columns = {{"a", "INT"}, {"b", ""}};
    if (input->Flag()) result.rows = {{int64_t{1}, "x"}, {std::monostate(), sql::Blob{"y"}}};
  }
  if (input->Flag()) response.error = {.code = absl::StatusCode::kAborted, .message = "conflict"};
  response.is_rolled_back = response.in_transaction && input->Flag();
  return response;
}

}  // namespace sextant::fuzz

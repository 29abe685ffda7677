// LockCall: a call of one of MySQL's functions for named locks, as a statement for the writer.
// Core.
//
// The statement is a PRAGMA with a value, so that clients and edges send it to the writer. Its
// result is the function's.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "sql/request/types.h"

namespace sextant::sql {

struct LockCall {
  // The numbers are sent.
  enum Function : uint8_t { kGet = 0, kRelease = 1, kReleaseAll = 2, kIsFree = 3, kIsUsed = 4 };
  static constexpr char kSql[] = "PRAGMA named_lock = call";
  static constexpr size_t kMaxNameBytes = 256;

  Function function = kGet;
  std::string name;
  int64_t timeout_ms = 0;  // negative: no limit
  int64_t client_id = 0;   // what kIsUsed tells of the holder

  Statement ToStatement() const {
    return {.sql = kSql, .parameters = {int64_t{function}, name, timeout_ms, client_id}};
  }

  static std::optional<LockCall> From(const Statement& statement) {
    if (statement.sql != kSql || statement.parameters.size() != 4) return std::nullopt;
    const auto* const function = std::get_if<int64_t>(statement.parameters.data());
    const auto* const name = std::get_if<std::string>(&statement.parameters[1]);
    const auto* const timeout_ms = std::get_if<int64_t>(&statement.parameters[2]);
    const auto* const client_id = std::get_if<int64_t>(&statement.parameters[3]);
    if (function == nullptr || name == nullptr || timeout_ms == nullptr || client_id == nullptr ||
        *function < kGet || *function > kIsUsed || name->size() > kMaxNameBytes) {
      return std::nullopt;
    }
    return LockCall{static_cast<Function>(*function), *name, *timeout_ms, *client_id};
  }
};

}  // namespace sextant::sql

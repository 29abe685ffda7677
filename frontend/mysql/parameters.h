// The values of a prepared statement's parameters, from MySQL's binary form.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "frontend/mysql/wire.h"
#include "sql/request/types.h"

namespace sextant::mysql {

// What a client tells of a parameter once, and what it has sent of it before the statement runs.
struct ParameterNotes {
  std::vector<uint16_t> types;
  std::map<size_t, std::string> long_data;
};

// INVALID_ARGUMENT: the packet is not right, or a value has no place in SQLite.
absl::StatusOr<std::vector<sql::Value>> ReadParameters(size_t count, PacketReader* packet,
                                                       ParameterNotes* notes);

}  // namespace sextant::mysql

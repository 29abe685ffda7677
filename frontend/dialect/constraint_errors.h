// The failure of a write as MySQL reports it. Frameworks read the key, the column and the value
// from the message.
#pragma once

#include <map>
#include <string>

#include "frontend/dialect/data_statements.h"
#include "frontend/dialect/schema.h"

namespace sextant::mysql {

struct WriteFailure {
  std::string message;  // SQLite's
  // The values of the unique columns in the row that failed, as far as they are known.
  std::map<std::string, std::string> key_values;
};

// The message, with its number in front (errors.h). It is unchanged if it is about something else.
std::string ConstraintError(const TableInfo& table, const WrittenTable& written,
                            const WriteFailure& failure);

}  // namespace sextant::mysql

// The failure of a write as MySQL reports it. Frameworks read the key, the column and the value
// from the message.
#pragma once

#include <map>
#include <string>

#include "frontend/dialect/data_statements.h"
#include "frontend/dialect/schema.h"
#include "sql/request/types.h"

namespace sextant::mysql {

// The values of the unique columns in the row that failed, as far as they are known.
using KeyValues = std::map<std::string, std::string>;

// Gives SQLite's error MySQL's number and words. It is unchanged if it is about something else.
void ExplainConstraint(const TableInfo& table, const WrittenTable& written,
                       const KeyValues& key_values, sql::Error* error);

}  // namespace sextant::mysql

// Short statements that the node runs for itself on a session's connection.
//
// All return a SQLite code. After a failure, SQLite may have rolled the open transaction back.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sql/request/value.h"

namespace sextant::sql {

class Connection;

// `rows` may be null.
int RunOwnQuery(Connection& connection, std::string sql, std::vector<Value> parameters = {},
                std::vector<Row>* rows = nullptr);

// The first value of the first row; 0 if there is none, or it is no integer.
int QueryOwnInteger(Connection& connection, std::string sql, std::vector<Value> parameters,
                    int64_t* integer);

// Gives the open transaction its snapshot if it has none, and tells the version of its schema.
int PinSnapshot(Connection& connection, uint32_t* schema_version);

}  // namespace sextant::sql

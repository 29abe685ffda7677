// Short statements that the node runs for itself on a session's connection.
//
// All return a SQLite code. After a failure, SQLite may have rolled the open transaction back.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "sql/request/value.h"
#include "sql/sqlite/instruction.h"

namespace sextant::sql {

class Connection;

// `rows` may be null.
int RunOwnQuery(Connection& connection, std::string sql, std::vector<Value> parameters = {},
                std::vector<Row>* rows = nullptr);

// Calls `on_row` for each row. The parameters are plain question marks. A preupdate hook may run a
// query that only reads.
int VisitOwnQuery(Connection& connection, const std::string& sql, const Row& parameters,
                  const std::function<void(sqlite3_stmt*)>& on_row = nullptr);

// The first value of the first row; 0 if there is none, or it is no integer.
int QueryOwnInteger(Connection& connection, std::string sql, std::vector<Value> parameters,
                    int64_t* integer);

// Gives the open transaction its snapshot if it has none, and tells the version of its schema.
int PinSnapshot(Connection& connection, uint32_t* schema_version);

// What SQLite compiles the statement into, with the newest schema that the connection may see.
int ReadProgram(Connection& connection, const std::string& sql, std::vector<Instruction>* program);

}  // namespace sextant::sql

// Steps: the statements of SQLite that make a table, or turn one definition into another. Core.
//
// They must run in one transaction, with foreign keys off, so that dropping a table leaves the rows
// of its children alone.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "sql/schema/database.h"
#include "sql/schema/method.h"
#include "sql/schema/table.h"

namespace sextant::schema {

using Steps = std::vector<std::string>;

// Of the table that holds the rows during a rebuild.
inline constexpr std::string_view kSparePrefix = "#rebuilt ";

// A step that begins so needs a writable schema.
inline constexpr std::string_view kRedefineStep = "UPDATE main.sqlite_schema SET sql = ";
// A step that begins so gives a row if a value is missing (Circumstances::may_lack_values).
inline constexpr std::string_view kScanStep = "SELECT 'lacks a value' FROM ";

bool IsTriggerOf(const Object& trigger, const Object& table);
// Creates the table's triggers again, after they were dropped.
void CreateTriggers(const Database& database, const Object& object, Steps* steps);

void CreateTable(const Database& database, const Object& object, Table table, Steps* steps);

// Looks for a row that stores no value for one of the columns, and leaves the table as it was.
void ScanForMissingValues(const Database& database, const Object& object, Table table,
                          const std::vector<size_t>& columns, Steps* steps);

// Columns correspond by name. The method is not kScanFirst.
void ChangeTable(const Database& database, const Object& object, const Table& before, Table after,
                 Method::Kind method, Steps* steps);

// Copies the rows into a table with these definitions, which takes the place of the old one with
// its indexes, triggers and counter.
void RebuildTable(const Database& database, const Object& object, const Table& before, Table after,
                  std::string_view definitions, Steps* steps);

// Makes `next_id` the next generated id, unless a row has a larger one.
void SetCounter(const Object& object, const Table& table, int64_t next_id, Steps* steps);

}  // namespace sextant::schema

// Rows of a result in MySQL's two forms: as text, and for prepared statements in binary.
//
// A column has one type there, while SQLite's values have their own. So the first rows that come
// decide it, with what the column was declared as. A later value that does not fit ends the result
// with an error: a client would read it wrongly.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/sql/types.h"
#include "frontend/mysql/wire.h"

namespace sextant::mysql {

enum class ColumnType : uint8_t {
  kDouble = 5,
  kInteger = 8,
  kDecimal = 246,  // a number as text
  kBlob = 252,
  kText = 253,
};

// As the text protocol and all types but two have a value; not for NULL.
std::string ValueText(const sql::Value& value);

ColumnType DeclaredType(const std::string& declared);
ColumnType TypeOf(const sql::Column& column, size_t index, const std::vector<sql::Row>& rows);

void AppendColumn(const std::string& name, ColumnType type, std::string* out);

class RowWriter {
 public:
  RowWriter(std::vector<sql::Column> columns, bool is_binary)
      : columns_(std::move(columns)), is_binary_(is_binary) {}

  // The columns' number and definitions, by the first rows.
  void WriteColumns(const std::vector<sql::Row>& first, PacketWriter* out);
  // FAILED_PRECONDITION: a value does not fit its column.
  absl::Status WriteRow(const sql::Row& row, PacketWriter* out);

 private:
  const std::vector<sql::Column> columns_;
  const bool is_binary_;
  std::vector<ColumnType> types_;
};

}  // namespace sextant::mysql

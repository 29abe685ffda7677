// Rows of a result in MySQL's two forms: as text, and for prepared statements in binary.
//
// The first rows decide the columns' types (field.h). A later value that does not fit ends the
// result with an error, because a client would read it wrongly.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "frontend/mysql/field.h"
#include "frontend/mysql/wire.h"
#include "sql/request/types.h"

namespace sextant::mysql {

void AppendColumn(const sql::Column& column, const Field& field, std::string_view database,
                  std::string* out);

class RowWriter {
 public:
  explicit RowWriter(bool is_binary) : is_binary_(is_binary) {}

  // The columns' number and definitions.
  void WriteColumns(const std::vector<sql::Column>& columns, const std::vector<sql::Row>& first,
                    LaterRows later, std::string_view database, PacketWriter* out);
  // FAILED_PRECONDITION: a value does not fit its column.
  absl::Status WriteRow(const sql::Row& row, PacketWriter* out);
  // The same into a packet that is sent later.
  absl::Status WriteRow(const sql::Row& row, std::string* packet);

 private:
  absl::Status Check(const sql::Row& row) const;
  void AppendRow(const sql::Row& row, std::string* packet) const;

  const bool is_binary_;
  std::vector<std::string> names_;
  std::vector<Field> fields_;
};

}  // namespace sextant::mysql

// See rows.h.
#include "frontend/mysql/rows.h"

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::mysql {

void AppendColumn(const sql::Column& column, const Field& field, std::string_view database,
                  std::string* out) {
  constexpr uint16_t kUtf8 = 45, kBinary = 63;  // collations
  AppendText("def", out);
  AppendText(column.table.empty() ? "" : database, out);
  AppendText(column.visible_table(), out);
  AppendText(column.table, out);
  AppendText(column.name, out);
  AppendText(column.origin.empty() ? column.name : column.origin, out);
  AppendInteger(12, 1, out);  // bytes that follow
  AppendInteger(field.is_text() ? kUtf8 : kBinary, 2, out);
  AppendInteger(field.length, 4, out);
  AppendInteger(static_cast<uint8_t>(field.type), 1, out);
  AppendInteger(field.flags, 2, out);
  AppendInteger(field.decimals, 1, out);
  AppendInteger(0, 2, out);
}

void RowWriter::WriteColumns(const std::vector<sql::Column>& columns,
                             const std::vector<sql::Row>& first, LaterRows later,
                             std::string_view database, PacketWriter* out) {
  AppendLength(columns.size(), out->Begin());
  out->End();
  names_.reserve(columns.size());
  fields_.reserve(columns.size());
  for (size_t i = 0; i < columns.size(); ++i) {
    names_.push_back(columns[i].name);
    Field& field = fields_.emplace_back(FieldOf(columns[i], i, first, later));
    // In binary, the type limits the value.
    if (is_binary_ && later == LaterRows::kUnknown && field.integer_bytes() > 0) {
      field = DeclaredField("BIGINT");
    }
    AppendColumn(columns[i], field, database, out->Begin());
    out->End();
  }
}

absl::Status RowWriter::WriteRow(const sql::Row& row, PacketWriter* out) {
  RETURN_IF_ERROR(Check(row));
  AppendRow(row, out->Begin());
  out->End();
  return absl::OkStatus();
}

absl::Status RowWriter::WriteRow(const sql::Row& row, std::string* packet) {
  RETURN_IF_ERROR(Check(row));
  AppendRow(row, packet);
  return absl::OkStatus();
}

absl::Status RowWriter::Check(const sql::Row& row) const {
  for (size_t i = 0; i < row.size(); ++i) {
    if (Fits(row[i], fields_[i], is_binary_)) continue;
    return absl::FailedPreconditionError(Text(
        "column ", names_[i], " holds a value of a different type than its first rows: use CAST(",
        names_[i], " AS TEXT)"));
  }
  return absl::OkStatus();
}

void RowWriter::AppendRow(const sql::Row& row, std::string* packet) const {
  if (is_binary_) {
    packet->push_back('\0');
    const size_t nulls = packet->size();
    packet->append((row.size() + 9) / 8, '\0');
    for (size_t i = 0; i < row.size(); ++i) {
      if (std::holds_alternative<std::monostate>(row[i])) {
        (*packet)[nulls + (i + 2) / 8] |= static_cast<char>(1 << ((i + 2) % 8));
      } else {
        AppendBinary(row[i], fields_[i], packet);
      }
    }
  } else {
    for (size_t i = 0; i < row.size(); ++i) {
      const auto* const text = std::get_if<std::string>(&row[i]);
      if (std::holds_alternative<std::monostate>(row[i])) {
        packet->push_back('\xfb');
      } else if (text != nullptr && fields_[i].is_text()) {
        AppendText(*text, packet);
      } else {
        AppendText(ValueText(row[i], fields_[i]), packet);
      }
    }
  }
}

}  // namespace sextant::mysql

// See result.h.
#include "frontend/planetscale/result.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "common/base/text.h"
#include "frontend/hrana/values.h"
#include "frontend/mysql/field.h"
#include "frontend/planetscale/message.h"

namespace sextant::planetscale {
namespace {

using mysql::Field;
using mysql::FieldType;

// Vitess's names.
struct TypeName {
  FieldType type;
  std::string_view name;
  std::string_view other = name;  // if it is unsigned, or binary in place of text
};
constexpr TypeName kTypeNames[] = {{FieldType::kTiny, "INT8", "UINT8"},
                                   {FieldType::kShort, "INT16", "UINT16"},
                                   {FieldType::kInt24, "INT24", "UINT24"},
                                   {FieldType::kLong, "INT32", "UINT32"},
                                   {FieldType::kLongLong, "INT64", "UINT64"},
                                   {FieldType::kDouble, "FLOAT64"},
                                   {FieldType::kDecimal, "DECIMAL"},
                                   {FieldType::kYear, "YEAR"},
                                   {FieldType::kBit, "BIT"},
                                   {FieldType::kDate, "DATE"},
                                   {FieldType::kDateTime, "DATETIME"},
                                   {FieldType::kTimestamp, "TIMESTAMP"},
                                   {FieldType::kTime, "TIME"},
                                   {FieldType::kJson, "JSON"},
                                   {FieldType::kBlob, "TEXT", "BLOB"},
                                   {FieldType::kVarString, "VARCHAR", "VARBINARY"},
                                   {FieldType::kString, "CHAR", "BINARY"}};

// The client makes a number of it.
bool IsExactNumber(const sql::Value& value) {
  constexpr int64_t kMost = int64_t{1} << 53;
  const auto* const integer = std::get_if<int64_t>(&value);
  return integer == nullptr || (*integer <= kMost && *integer >= -kMost);
}

std::string_view NameOfType(Field field, const sql::Column& column, size_t index,
                            const std::vector<sql::Row>& rows) {
  const auto is_exact = [index](const sql::Row& row) { return IsExactNumber(row[index]); };
  // INT64 arrives as a string, so the declared type is named as long as a number is exact.
  if (field.type == FieldType::kLongLong && std::ranges::all_of(rows, is_exact)) {
    const Field declared = mysql::DeclaredField(column.declared_type);
    if (declared.integer_bytes() > 0) field = declared;
    const std::string type = mysql::Upper(column.declared_type);
    if (type.starts_with("INTEGER") && !declared.is_unsigned()) field.type = FieldType::kLong;
  }
  const TypeName& names = *std::ranges::find(kTypeNames, field.type, &TypeName::type);
  const bool is_other = field.integer_bytes() > 0 ? field.is_unsigned() : !field.is_text();
  return is_other ? names.other : names.name;
}

void AppendRow(const sql::Row& row, const std::vector<Field>& fields, std::string* out) {
  std::string values;
  out->append(R"({"lengths":[)");
  for (size_t i = 0; i < row.size(); ++i) {
    const bool is_null = std::holds_alternative<std::monostate>(row[i]);
    const std::string text = is_null ? "" : mysql::ValueText(row[i], fields[i]);
    out->append(is_null ? "\"-1\"," : Text("\"", text.size(), "\","));
    values += text;
  }
  out->back() = ']';  // a row has a value
  out->append(Text(R"(,"values":")", absl::Base64Escape(values), "\"},"));
}

}  // namespace

std::string Result::Take() {
  memory_.Set(0);
  return std::exchange(text_, {});
}

void Result::Fail(const mysql::MysqlError& error) {
  text_ = Text(R"("error":)", ErrorText(error));
  std::vector<sql::Row>().swap(rows_);
}

void Result::Done(const mysql::Completion& completion) {
  text_ = Text(R"("result":{"rowsAffected":")", completion.affected_rows, R"(","insertId":")",
               completion.insert_id, "\"}");
}

void Result::BeginRows(const std::vector<sql::Column>& columns,
                       const std::vector<sql::Row>& /*first*/, mysql::LaterRows /*later*/) {
  columns_ = columns;
  rows_.clear();
  bytes_ = 0;
}

std::optional<mysql::MysqlError> Result::AddRow(const sql::Row& row) {
  constexpr size_t kBytesBeside = 8;  // of a value: its length, quotes
  for (const sql::Value& value : row) {
    const auto* const text = std::get_if<std::string>(&value);
    const auto* const blob = std::get_if<sql::Blob>(&value);
    const size_t size = text != nullptr ? text->size() : blob != nullptr ? blob->bytes.size() : 8;
    bytes_ += size * 4 / 3 + kBytesBeside;
  }
  if (bytes_ > kMaxAnswerBytes) {
    return mysql::MysqlError{.number = 1153,
                             .state = "08S01",
                             .message = Text("a response is limited to about ", kMaxAnswerBytes,
                                             " bytes: ask for fewer rows")};
  }
  const size_t row_bytes = sizeof(sql::Row) + row.size() * sizeof(sql::Value);
  const absl::Status reserved = memory_.Resize(2 * bytes_ + (rows_.size() + 1) * row_bytes);
  if (!reserved.ok()) return mysql::ErrorOfText(reserved);
  rows_.push_back(row);
  return std::nullopt;
}

void Result::EndRows(uint16_t /*warnings*/) {
  std::vector<Field> fields;
  text_ = R"("result":{"fields":[)";
  for (size_t i = 0; i < columns_.size(); ++i) {
    constexpr int kUtf8 = 255, kBinary = 63;  // collations
    const Field& field = fields.emplace_back(
        mysql::FieldOf(columns_[i], i, rows_, mysql::LaterRows::kFitDeclaration));
    const std::string_view type = NameOfType(field, columns_[i], i, rows_);
    text_ += R"({"name":)";
    hrana::AppendText(columns_[i].name, &text_);
    if (!columns_[i].table.empty()) {
      text_ += R"(,"table":)";
      hrana::AppendText(columns_[i].visible_table(), &text_);
    }
    text_ += Text(R"(,"type":")", type, R"(","charset":)", field.is_text() ? kUtf8 : kBinary, "},");
  }
  text_.back() = ']';  // there is a column
  text_ += R"(,"rows":[)";
  for (const sql::Row& row : rows_) AppendRow(row, fields, &text_);
  if (!rows_.empty()) text_.pop_back();  // the last comma
  text_ += "]}";
  std::vector<sql::Row>().swap(rows_);
}

}  // namespace sextant::planetscale

// See result.h.
#include "frontend/planetscale/result.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "common/base/text.h"
#include "frontend/hrana/values.h"
#include "frontend/mysql/rows.h"
#include "frontend/planetscale/message.h"

namespace sextant::planetscale {
namespace {

using mysql::ColumnType;

// How the declared type begins, and Vitess's name. The first that fits is taken.
using Names = std::pair<std::string_view, std::string_view>;
constexpr Names kIntegers[] = {{"INT", "INT32"},      {"TINYINT", "INT8"},    {"BOOL", "INT8"},
                               {"SMALLINT", "INT16"}, {"MEDIUMINT", "INT24"}, {"YEAR", "YEAR"}};
constexpr Names kTexts[] = {
    {"DATETIME", "DATETIME"}, {"DATE", "DATE"}, {"TIMESTAMP", "TIMESTAMP"}, {"TIME", "TIME"}};

template <size_t count>
std::string_view NameOf(const Names (&names)[count], std::string_view declared,
                        std::string_view otherwise) {
  for (const auto& [begin, name] : names) {
    if (declared.starts_with(begin)) return name;
  }
  return otherwise;
}

// The client makes a number of it.
bool IsExactNumber(const sql::Value& value) {
  constexpr int64_t kMost = int64_t{1} << 53;
  const int64_t integer = std::get<int64_t>(value);
  return integer <= kMost && integer >= -kMost;
}
// The client takes dates as they are, one character for each byte.
bool IsAscii(const sql::Value& value) {
  const std::string text = mysql::ValueText(value);
  return std::all_of(text.begin(), text.end(), [](char c) { return c >= 0; });
}
bool IsJson(const sql::Value& value) { return nlohmann::json::accept(mysql::ValueText(value)); }

std::string_view FieldType(const sql::Column& column, size_t index,
                           const std::vector<sql::Row>& rows) {
  const std::string declared = mysql::Upper(column.declared_type);
  const ColumnType type = mysql::TypeOf(column, index, rows);
  const auto all = [&](bool (*is)(const sql::Value&)) {
    return std::all_of(rows.begin(), rows.end(), [&](const sql::Row& row) {
      return std::holds_alternative<std::monostate>(row[index]) || is(row[index]);
    });
  };
  if (declared == "JSON" && type != ColumnType::kBlob && all(IsJson)) return "JSON";
  switch (type) {
    case ColumnType::kDouble:
      return "FLOAT64";
    case ColumnType::kDecimal:
      return "DECIMAL";
    case ColumnType::kBlob:
      return "BLOB";
    case ColumnType::kInteger:
      return all(IsExactNumber) ? NameOf(kIntegers, declared, "INT64") : "INT64";
    case ColumnType::kText:
      break;
  }
  const std::string_view name = NameOf(kTexts, declared, "VARCHAR");
  return name == "VARCHAR" || all(IsAscii) ? name : "VARCHAR";
}

void AppendRow(const sql::Row& row, std::string* out) {
  std::string values;
  out->append(R"({"lengths":[)");
  for (const sql::Value& value : row) {
    const bool is_null = std::holds_alternative<std::monostate>(value);
    const std::string text = is_null ? "" : mysql::ValueText(value);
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

void Result::Done(int64_t changes, int64_t insert_id) {
  text_ = Text(R"("result":{"rowsAffected":")", changes, R"(","insertId":")", insert_id, "\"}");
}

void Result::BeginRows(const std::vector<sql::Column>& columns, const std::vector<sql::Row>&) {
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

void Result::EndRows() {
  text_ = R"("result":{"fields":[)";
  for (size_t i = 0; i < columns_.size(); ++i) {
    constexpr int kUtf8 = 255, kBinary = 63;  // collations
    const std::string_view type = FieldType(columns_[i], i, rows_);
    text_ += R"({"name":)";
    hrana::AppendText(columns_[i].name, &text_);
    text_ +=
        Text(R"(,"type":")", type, R"(","charset":)", type == "VARCHAR" ? kUtf8 : kBinary, "},");
  }
  text_.back() = ']';  // there is a column
  text_ += R"(,"rows":[)";
  for (const sql::Row& row : rows_) AppendRow(row, &text_);
  if (rows_.empty()) {
    text_ += "]}";
  } else {
    text_.back() = ']';
    text_ += "}";
  }
  std::vector<sql::Row>().swap(rows_);
}

}  // namespace sextant::planetscale

// See rows.h.
#include "frontend/mysql/rows.h"

#include <bit>
#include <charconv>
#include <cmath>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/dialect/tokens.h"

namespace sextant::mysql {
namespace {

constexpr uint16_t kUtf8 = 45, kBinary = 63;  // collations
constexpr int64_t kExactInDouble = int64_t{1} << 53;

bool IsExact(int64_t value) { return value <= kExactInDouble && value >= -kExactInDouble; }

std::string NumberText(double value) {
  if (std::isinf(value)) return value > 0 ? "1e999" : "-1e999";
  char text[32];
  const auto end = std::to_chars(std::begin(text), std::end(text), value);
  return {text, end.ptr};
}

bool Fits(const sql::Value& value, ColumnType type) {
  const auto* const integer = std::get_if<int64_t>(&value);
  const bool is_number = integer != nullptr || std::holds_alternative<double>(value);
  switch (type) {
    case ColumnType::kInteger:
      return integer != nullptr;
    case ColumnType::kDouble:
      return is_number && (integer == nullptr || IsExact(*integer));
    case ColumnType::kDecimal:
      return is_number;
    case ColumnType::kText:
      return !std::holds_alternative<sql::Blob>(value);
    case ColumnType::kBlob:
      return true;
  }
  return false;
}

void AppendBinary(const sql::Value& value, ColumnType type, std::string* out) {
  if (type == ColumnType::kInteger) return AppendInteger(std::get<int64_t>(value), 8, out);
  if (type != ColumnType::kDouble) return AppendText(ValueText(value), out);
  const auto* const integer = std::get_if<int64_t>(&value);
  const double real = integer != nullptr ? static_cast<double>(*integer) : std::get<double>(value);
  AppendInteger(std::bit_cast<uint64_t>(real), 8, out);
}

}  // namespace

std::string ValueText(const sql::Value& value) {
  if (const auto* i = std::get_if<int64_t>(&value)) return Text(*i);
  if (const auto* d = std::get_if<double>(&value)) return NumberText(*d);
  if (const auto* blob = std::get_if<sql::Blob>(&value)) return blob->bytes;
  return std::get<std::string>(value);
}

// By SQLite's rules of affinity.
ColumnType DeclaredType(const std::string& declared) {
  const std::string upper = Upper(declared);
  const auto has = [&upper](const char* part) { return upper.find(part) != std::string::npos; };
  if (has("INT")) return ColumnType::kInteger;
  if (has("BLOB")) return ColumnType::kBlob;
  if (has("REAL") || has("FLOA") || has("DOUB")) return ColumnType::kDouble;
  return has("DEC") || has("NUM") ? ColumnType::kDecimal : ColumnType::kText;
}

ColumnType TypeOf(const sql::Column& column, size_t index, const std::vector<sql::Row>& rows) {
  const ColumnType declared = DeclaredType(column.declared_type);
  bool has_integer = false, has_large = false, has_real = false, has_text = false;
  for (const sql::Row& row : rows) {
    const sql::Value& value = row[index];
    if (std::holds_alternative<sql::Blob>(value)) return ColumnType::kBlob;
    has_text |= std::holds_alternative<std::string>(value);
    has_real |= std::holds_alternative<double>(value);
    if (const auto* integer = std::get_if<int64_t>(&value)) {
      has_integer = true;
      has_large |= !IsExact(*integer);
    }
  }
  if (has_text) return ColumnType::kText;
  if (!has_integer && !has_real) return declared;
  if (declared == ColumnType::kDecimal || (has_real && has_large)) return ColumnType::kDecimal;
  return has_real ? ColumnType::kDouble : ColumnType::kInteger;
}

void AppendColumn(const std::string& name, ColumnType type, std::string* out) {
  constexpr uint16_t kBinaryFlag = 128;
  constexpr uint8_t kAnyDecimals = 31;
  const bool is_text = type == ColumnType::kText;
  const bool is_bytes = is_text || type == ColumnType::kBlob;
  AppendText("def", out);
  for (int i = 0; i < 3; ++i) AppendText("", out);  // of which schema, table, table's own name
  AppendText(name, out);
  AppendText(name, out);
  AppendInteger(12, 1, out);  // bytes that follow
  AppendInteger(is_text ? kUtf8 : kBinary, 2, out);
  AppendInteger(is_bytes ? kMaxPartBytes : 22, 4, out);  // characters at most
  AppendInteger(static_cast<uint8_t>(type), 1, out);
  AppendInteger(is_text ? 0 : kBinaryFlag, 2, out);
  AppendInteger(type == ColumnType::kDouble || is_bytes ? kAnyDecimals : 0, 1, out);
  AppendInteger(0, 2, out);
}

void RowWriter::WriteColumns(const std::vector<sql::Row>& first, PacketWriter* out) {
  AppendLength(columns_.size(), out->Begin());
  out->End();
  for (size_t i = 0; i < columns_.size(); ++i) {
    types_.push_back(TypeOf(columns_[i], i, first));
    AppendColumn(columns_[i].name, types_.back(), out->Begin());
    out->End();
  }
}

absl::Status RowWriter::WriteRow(const sql::Row& row, PacketWriter* out) {
  for (size_t i = 0; i < row.size(); ++i) {
    if (std::holds_alternative<std::monostate>(row[i]) || Fits(row[i], types_[i])) continue;
    return absl::FailedPreconditionError(
        Text("column ", columns_[i].name,
             " holds a value of a different type than its first rows: use CAST(", columns_[i].name,
             " AS TEXT)"));
  }
  std::string* const packet = out->Begin();
  if (is_binary_) {
    packet->push_back('\0');
    const size_t nulls = packet->size();
    packet->append((row.size() + 9) / 8, '\0');
    for (size_t i = 0; i < row.size(); ++i) {
      if (std::holds_alternative<std::monostate>(row[i])) {
        (*packet)[nulls + (i + 2) / 8] |= static_cast<char>(1 << ((i + 2) % 8));
      } else {
        AppendBinary(row[i], types_[i], packet);
      }
    }
  } else {
    for (const sql::Value& value : row) {
      if (std::holds_alternative<std::monostate>(value)) {
        packet->push_back('\xfb');
      } else if (const auto* text = std::get_if<std::string>(&value)) {
        AppendText(*text, packet);
      } else {
        AppendText(ValueText(value), packet);
      }
    }
  }
  out->End();
  return absl::OkStatus();
}

}  // namespace sextant::mysql

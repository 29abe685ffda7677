// Field: the type that a client is told for a column of a result, and values in that type.
//
// A column has one type in MySQL, while each value has its own in SQLite. The declared type is used
// if the first rows fit it. Otherwise their values decide.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sql/request/types.h"

namespace sextant::mysql {

// With the protocol's numbers.
enum class FieldType : uint8_t {
  kTiny = 1,
  kShort = 2,
  kLong = 3,
  kFloat = 4,
  kDouble = 5,
  kNull = 6,
  kTimestamp = 7,
  kLongLong = 8,
  kInt24 = 9,
  kDate = 10,
  kTime = 11,
  kDateTime = 12,
  kYear = 13,
  kBit = 16,
  kJson = 245,
  kDecimal = 246,
  kTinyBlob = 249,
  kBlob = 252,  // and TEXT
  kVarString = 253,
  kString = 254,
};

struct Field {
  static constexpr uint8_t kAnyDecimals = 31;
  static constexpr uint16_t kNotNullFlag = 1, kKeyFlag = 2, kCounterFlag = 512, kBlobFlag = 16,
                            kUnsignedFlag = 32, kBinaryFlag = 128, kEnumFlag = 256, kSetFlag = 2048;

  FieldType type = FieldType::kVarString;
  uint32_t length = 0xff'ffff;  // of a value's text, in bytes
  uint8_t scale = 0;            // a value is written with at least that many digits after the point
  uint8_t decimals = 0;         // as the client is told
  uint16_t flags = 0;
  bool is_declared = false;

  bool is_unsigned() const { return (flags & kUnsignedFlag) != 0; }
  bool is_text() const { return (flags & kBinaryFlag) == 0; }
  // The size in the binary protocol. 0: it is no integer.
  size_t integer_bytes() const;
};

// What is known of the rows that follow the first ones.
enum class LaterRows { kFitDeclaration, kUnknown };

Field DeclaredField(const std::string& declared_type);
Field DeclaredField(const sql::Column& column);  // with the flags of its constraints
Field FieldOf(const sql::Column& column, size_t index, const std::vector<sql::Row>& first,
              LaterRows later);
// Whether a client would read the value correctly. NULL fits everywhere.
bool Fits(const sql::Value& value, const Field& field, bool is_binary);

// These take a value that fits and is not NULL.
std::string ValueText(const sql::Value& value, const Field& field = {});
void AppendBinary(const sql::Value& value, const Field& field, std::string* out);

}  // namespace sextant::mysql

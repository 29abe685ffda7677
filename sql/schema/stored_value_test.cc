// What columns make of values. The expected results are those of MySQL 8 in strict mode.
#include "sql/schema/stored_value.h"

#include <gtest/gtest.h>

#include "common/base/text.h"
#include "sql/request/types.h"

namespace sextant::schema {
namespace {

// The value, or the number of the error.
std::string Stored(std::string_view type, sql::Value value) {
  const absl::StatusOr<sql::Value> stored =
      StoredValue(std::move(value), ParseColumnType(type), "c");
  return stored.ok() ? sql::ToText(*stored) : Text("!", sql::ToError(stored.status()).mysql_number);
}

struct StoredCase {
  std::string_view type;
  sql::Value value;
  std::string_view expected;
};

TEST(StoredValueTest, ValuesAreRoundedSpelledOrRefused) {
  const StoredCase cases[] = {
      {"tinyint", 127, "127"},
      {"tinyint", 128, "!1264"},
      {"tinyint", -128, "-128"},
      {"tinyint", -129, "!1264"},
      {"int unsigned", -1, "!1264"},
      {"int unsigned", 4294967295, "4294967295"},
      {"int", " 12.5 ", "13"},
      {"int", -2.5, "-3"},
      {"int", "abc", "!1366"},
      {"int", "", "!1366"},
      {"int", "12abc", "!1265"},
      {"bigint", "9223372036854775807", "9223372036854775807"},
      {"bigint unsigned", "9223372036854775808", "!1235"},
      {"INTEGER", int64_t{1} << 40, "1099511627776"},
      {"decimal(10,2)", "1.005", "1.01"},
      {"decimal(10,2)", 1.005, "1.01"},
      {"decimal(10,2)", 0.3 - 0.1, "0.2"},
      {"decimal(10,2)", "-0.001", "0"},
      {"decimal(10,2)", "19.999", "20"},
      {"decimal(4,2)", "99.995", "!1264"},
      {"decimal(30,10)", "1234567890.1234567891", "!1235"},
      {"decimal(20,0)", "1234567890123456789", "1234567890123456789"},
      {"double", "1e3", "1000"},
      {"double", "nan", "!1366"},
      {"float", 1e39, "!1264"},
      {"bit(4)", sql::Blob{"\5"}, "5"},
      {"bit(4)", 16, "!1406"},
      {"year", 26, "2026"},
      {"year", 1900, "!1264"},
      {"date", "2026-3-2 10:11:12.000", "2026-03-02"},
      {"date", 20260302, "2026-03-02"},
      {"date", "2026-02-31", "!1292"},
      {"date", "2026.3.2", "2026-03-02"},
      {"date", "2026 03 02", "!1292"},
      {"date", "25/12/2024", "!1292"},
      {"date", "2026-03-02x", "!1292"},
      {"date", 0, "0000-00-00"},
      {"date", 101, "2000-01-01"},
      {"datetime", "2026-03-01", "2026-03-01 00:00:00"},
      {"datetime", "2026-12-31 23:59:59.5", "2027-01-01 00:00:00"},
      {"datetime(3)", "2026-03-01T10:00:00.12", "2026-03-01 10:00:00.120"},
      {"datetime", "2026-03-01 10:00:00+02:00", "2026-03-01 08:00:00"},
      {"datetime", "2026-03-01 24:00:00", "!1292"},
      {"time", "9:30", "09:30:00"},
      {"time", 93000, "09:30:00"},
      {"time", "00:00:59.7", "00:01:00"},
      {"time(1)", "-1 02:00:00.5", "-26:00:00.5"},
      {"time", "-0.01", "00:00:00"},
      {"time(1)", "-00:00:00", "00:00:00.0"},
      {"time", "839:00:00", "!1292"},
      {"varchar(3)", "größ", "!1406"},
      {"varchar(3)", "grö   ", "grö"},
      {"varchar(3)", sql::Blob{"\xff"}, "!1366"},
      {"char(3)", "a  ", "a"},
      {"tinytext", std::string(256, 'a'), "!1406"},
      {"binary(2)", "a", {"a\0", 2}},
      {"varbinary(2)", "ab ", "!1406"},
      {"enum('a','B')", "b", "B"},
      {"enum('a','B')", 1, "a"},
      {"enum('a','B')", "c", "!1265"},
      {"set('a','b')", "b,A,b", "a,b"},
      {"set('a','b')", 4, "!1265"},
      {"uuid", "ABCDEF78123412341234123456789012", "abcdef78-1234-1234-1234-123456789012"},
  };
  for (const StoredCase& one : cases) {
    EXPECT_EQ(Stored(one.type, one.value), one.expected)
        << one.type << " " << sql::ToText(one.value);
  }
}

TEST(StoredValueTest, AComparandIsRespelledButNotRounded) {
  const auto of = [](std::string_view type, sql::Value value) {
    return Comparand(std::move(value), ParseColumnType(type));
  };
  EXPECT_EQ(of("date", "2026-03-01 00:00:00.000"), sql::Value("2026-03-01"));
  EXPECT_EQ(of("date", "2026-03-01 00:00:01"), sql::Value("2026-03-01 00:00:01"));
  EXPECT_EQ(of("datetime", "2026-03-01 10:00:00.50"), sql::Value("2026-03-01 10:00:00.5"));
  EXPECT_EQ(of("datetime", "soon"), sql::Value());
  EXPECT_EQ(of("datetime", "2026.03.01 10:00 UTC"), sql::Value());
  EXPECT_EQ(of("datetime", "2026.03.01 10:00:00 UTC"), sql::Value("2026-03-01 10:00:00"));
  EXPECT_EQ(of("varbinary(9)", "abc"), sql::Value(sql::Blob{"abc"}));
}

}  // namespace
}  // namespace sextant::schema

// The types that clients are told, and the values in them.
#include "frontend/mysql/field.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "frontend/mysql/time_value.h"

namespace sextant::mysql {
namespace {

using namespace std::string_literals;

Field FieldFor(const std::string& declared, const sql::Value& value,
               LaterRows later = LaterRows::kFitDeclaration) {
  return FieldOf({"a", declared}, 0, {{value}}, later);
}

std::string TextFor(const std::string& declared, const sql::Value& value) {
  return ValueText(value, FieldFor(declared, value));
}

std::string BinaryFor(const std::string& declared, const sql::Value& value) {
  std::string bytes;
  AppendBinary(value, FieldFor(declared, value), &bytes);
  return bytes;
}

TEST(FieldTest, TheDeclarationDecides) {
  EXPECT_EQ(FieldFor("INT", int64_t{1}).type, FieldType::kLong);
  EXPECT_TRUE(FieldFor("INT UNSIGNED", int64_t{4'000'000'000}).is_unsigned());
  EXPECT_EQ(FieldFor("BOOLEAN", int64_t{1}).type, FieldType::kTiny);
  EXPECT_EQ(FieldFor("BOOLEAN", int64_t{1}).length, 1U) << "drivers make a boolean of that";
  EXPECT_EQ(FieldFor("DATE", "1990-01-02").type, FieldType::kDate);
  EXPECT_EQ(FieldFor("JSON TEXT", "[1]").type, FieldType::kJson);
  EXPECT_TRUE(FieldFor("TEXT", "x").is_text());
  EXPECT_FALSE(FieldFor("BLOB", "x").is_text());
  EXPECT_EQ(FieldFor("VARCHAR(20)", sql::Value()).length, 80U);
}

TEST(FieldTest, ValuesDecideWhereTheyDoNotFit) {
  EXPECT_EQ(FieldFor("INT", int64_t{1} << 40).type, FieldType::kLongLong);
  EXPECT_FALSE(FieldFor("INT UNSIGNED", int64_t{-1}).is_unsigned());
  EXPECT_EQ(FieldFor("INT", 2.5).type, FieldType::kDouble);
  EXPECT_EQ(FieldFor("DATETIME", int64_t{1'700'000'000}).type, FieldType::kLongLong);
  EXPECT_EQ(FieldFor("DATE", "2026-03-02 10:11:12").type, FieldType::kVarString);
  EXPECT_EQ(FieldFor("DATETIME", "2026-03-02T10:11:12Z").type, FieldType::kVarString);
  EXPECT_EQ(FieldFor("JSON", "{").type, FieldType::kVarString);
  EXPECT_FALSE(FieldFor("TEXT", sql::Blob{"\xff"}).is_text());
  EXPECT_FALSE(Fits(int64_t{128}, DeclaredField("TINYINT"), /*is_binary=*/true));
  EXPECT_TRUE(Fits(int64_t{-128}, DeclaredField("TINYINT"), /*is_binary=*/true));
}

TEST(FieldTest, DecimalsHaveTheirScaleAndLoseNoDigit) {
  EXPECT_EQ(FieldFor("DECIMAL(10,2)", 19.99).decimals, 2);
  EXPECT_EQ(TextFor("DECIMAL(10,2)", int64_t{10}), "10.00");
  EXPECT_EQ(TextFor("DECIMAL(10,4)", 0.0001), "0.0001");
  EXPECT_EQ(TextFor("DECIMAL(10,2)", 0.3 - 0.1), "0.20");
  EXPECT_EQ(TextFor("DECIMAL(10,2)", -0.0), "0.00");
  EXPECT_EQ(TextFor("DECIMAL(10,2)", 19.999), "19.999");
  EXPECT_EQ(FieldFor("DECIMAL(10,2)", 19.999).decimals, 3);
  EXPECT_EQ(FieldFor("NUMERIC", 1.5).decimals, 1);
  EXPECT_GT(FieldFor("NUMERIC", int64_t{1}, LaterRows::kUnknown).decimals, 0);
  EXPECT_EQ(TextFor("DOUBLE", 100000.0), "100000");
  EXPECT_EQ(TextFor("DOUBLE", 1e15), "1e15");
}

TEST(FieldTest, DatesAndTimes) {
  EXPECT_EQ(TextFor("DATETIME(3)", "2026-03-01"), "2026-03-01 00:00:00.000");
  EXPECT_EQ(TextFor("DATETIME", "2026-03-01 01:02:03.250"), "2026-03-01 01:02:03.25");
  EXPECT_EQ(TextFor("DATE", "2026-03-01 00:00:00.000"), "2026-03-01");
  EXPECT_EQ(BinaryFor("DATE", "1990-01-02"), "\x04\xc6\x07\x01\x02");
  EXPECT_EQ(BinaryFor("DATETIME(6)", "1990-01-02 03:04:05.000006"),
            "\x0b\xc6\x07\x01\x02\x03\x04\x05\x06\0\0\0"s);
  const std::string time = BinaryFor("TIME", "-100:01:02");
  EXPECT_EQ(time, "\x08\x01\x04\0\0\0\x04\x01\x02"s);
  PacketReader packet(time);
  EXPECT_EQ(ReadTime(&packet).TimeText(0), "-100:01:02");
  EXPECT_EQ(TextFor("BIT(9)", int64_t{258}), "\x01\x02");
  EXPECT_EQ(BinaryFor("SMALLINT", int64_t{-2}), "\xfe\xff");
}

}  // namespace
}  // namespace sextant::mysql

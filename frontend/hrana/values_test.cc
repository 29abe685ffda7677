// Values keep their exact meaning on the way through JSON.
#include "frontend/hrana/values.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>
#include <limits>

#include "common/base/prng.h"

namespace sextant::hrana {
namespace {

using ::testing::HasSubstr;

std::string Written(const sql::Value& value) {
  std::string text;
  AppendValue(value, &text);
  return text;
}

absl::StatusOr<sql::Value> ValueOfJson(const std::string& json) {
  return ParseValue(frontend::JsonDocument::Parse(json).value().root());
}

std::string WhyNot(const char* json) {
  const absl::StatusOr<sql::Value> value = ValueOfJson(json);
  return value.ok() ? "parsed" : std::string(value.status().message());
}

TEST(HranaValuesTest, AsTheProtocolWritesThem) {
  EXPECT_EQ(Written({}), R"({"type":"null"})");
  EXPECT_EQ(Written(int64_t{-9223372036854775807 - 1}),
            R"({"type":"integer","value":"-9223372036854775808"})");
  EXPECT_EQ(Written(0.1), R"({"type":"float","value":0.1})");
  EXPECT_EQ(Written(std::string("a\"\\\n\0b", 6)), R"({"type":"text","value":"a\"\\\n\u0000b"})");
  EXPECT_EQ(Written(sql::Blob{"abcd"}), R"({"type":"blob","base64":"YWJjZA"})") << "unpadded";
  EXPECT_EQ(Written(std::string("\xff")), R"({"type":"blob","base64":"/w"})") << "no UTF-8";
  EXPECT_EQ(Written(-INFINITY), R"({"type":"float","value":-1e999})");
}

TEST(HranaValuesTest, EveryValueComesBackAsItWas) {
  Prng prng(7);
  const std::string letters[] = {
      std::string(1, '\0'), "\"", "\\", "a", "\x7f", "ä", "€", "😀", "\n"};
  for (int round = 0; round < 3000; ++round) {
    std::string text, bytes;
    for (uint64_t i = prng.Below(12); i > 0; --i) {
      text += letters[prng.Below(std::size(letters))];
      bytes.push_back(static_cast<char>(prng.Below(256)));
    }
    const auto bits = prng.Next();
    double real;
    std::memcpy(&real, &bits, sizeof real);
    if (!std::isfinite(real)) real = 0.5;
    for (const sql::Value& value : {sql::Value(text), sql::Value(sql::Blob{bytes}),
                                    sql::Value(static_cast<int64_t>(bits)), sql::Value(real)}) {
      const absl::StatusOr<sql::Value> parsed = ValueOfJson(Written(value));
      ASSERT_TRUE(parsed.ok()) << parsed.status();
      ASSERT_EQ(*parsed, value) << Written(value);
    }
  }
}

TEST(HranaValuesTest, SpellingsThatClientsUse) {
  const auto parse = [](const char* json) { return *ValueOfJson(json); };
  EXPECT_EQ(parse(R"({"type":"integer","value":42})"), sql::Value(int64_t{42}));
  EXPECT_EQ(parse(R"({"type":"float","value":1})"), sql::Value(1.0)) << "how JavaScript writes 1.0";
  EXPECT_EQ(parse(R"({"type":"blob","base64":"YQ=="})"), sql::Value(sql::Blob{"a"}));
  EXPECT_EQ(parse(R"({"type":"blob"})"), sql::Value(sql::Blob{})) << "as the Go client sends it";
}

TEST(HranaValuesTest, RefusedWithTheReason) {
  EXPECT_THAT(WhyNot(R"({"type":"integer","value":"9223372036854775808"})"), HasSubstr("64-bit"));
  EXPECT_THAT(WhyNot(R"({"type":"integer","value":9223372036854775808})"), HasSubstr("64-bit"));
  EXPECT_THAT(WhyNot(R"({"type":"integer","value":"1 "})"), HasSubstr("64-bit"));
  EXPECT_THAT(WhyNot(R"({"type":"integer","value":1.5})"), HasSubstr("64-bit"));
  EXPECT_THAT(WhyNot(R"({"type":"integer"})"), HasSubstr("64-bit"));
  EXPECT_THAT(WhyNot(R"({"type":"float","value":"1"})"), HasSubstr("must be a number"));
  EXPECT_THAT(WhyNot(R"({"type":"text","value":1})"), HasSubstr("must be a string"));
  EXPECT_THAT(WhyNot(R"({"type":"blob","base64":"%"})"), HasSubstr("base64"));
  EXPECT_THAT(WhyNot(R"({"type":"boolean","value":true})"), HasSubstr("unknown value type"));
  EXPECT_THAT(WhyNot("1"), HasSubstr("an object with a type"));
}

}  // namespace
}  // namespace sextant::hrana

// Results as the client reads them.
#include "frontend/planetscale/result.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "common/base/text.h"

namespace sextant::planetscale {
namespace {

using Json = nlohmann::json;

constexpr int64_t kLarge = (int64_t{1} << 53) + 1;
constexpr auto kKnown = mysql::LaterRows::kFitDeclaration;

Json Written(Result* result) { return Json::parse("{" + result->Take() + "}"); }

// The type of a column that was declared so and holds these values.
std::string TypeOf(const std::string& declared, const std::vector<sql::Value>& values) {
  Result result;
  result.BeginRows({{"a", declared}}, {}, kKnown);
  for (const sql::Value& value : values) EXPECT_FALSE(result.AddRow({value}).has_value());
  result.EndRows(0);
  return Written(&result)["result"]["fields"][0]["type"];
}

TEST(PlanetscaleResultTest, ARowIsLengthsAndOneText) {
  Result result;
  result.BeginRows({{"id", "INT"}, {"b", ""}, {"c", "TEXT"}, {"d", "BLOB"}}, {}, kKnown);
  result.AddRow({int64_t{-12}, std::monostate(), "", sql::Blob{"\xff"}});
  result.EndRows(0);
  const Json json = Written(&result)["result"];
  EXPECT_EQ(json["rows"], Json::parse(R"([{"lengths":["3","-1","0","1"],"values":"LTEy/w=="}])"));
  EXPECT_EQ(json["fields"][0], Json::parse(R"({"name":"id","type":"INT32","charset":63})"));
  EXPECT_EQ(json["fields"][2], Json::parse(R"({"name":"c","type":"TEXT","charset":255})"));
  result.BeginRows({{"a", ""}}, {}, kKnown);
  result.EndRows(0);
  EXPECT_EQ(Written(&result)["result"]["rows"], Json::array());
  result.Done({.affected_rows = 2, .insert_id = kLarge});
  EXPECT_EQ(Written(&result)["result"],
            Json::parse(R"({"rowsAffected":"2","insertId":"9007199254740993"})"));
}

// The client makes numbers, dates and objects of them by these names.
TEST(PlanetscaleResultTest, ColumnsHaveVitesssTypes) {
  EXPECT_EQ(TypeOf("", {int64_t{1}}), "INT64");
  EXPECT_EQ(TypeOf("BIGINT", {int64_t{1}}), "INT64");
  EXPECT_EQ(TypeOf("INTEGER", {int64_t{1}, std::monostate()}), "INT32");
  EXPECT_EQ(TypeOf("int unsigned", {}), "UINT32");
  EXPECT_EQ(TypeOf("INT", {int64_t{1}, kLarge}), "INT64") << "a double would not be exact";
  EXPECT_EQ(TypeOf("BOOLEAN", {int64_t{1}}), "INT8");
  EXPECT_EQ(TypeOf("INT", {int64_t{1}, 2.5}), "FLOAT64");
  EXPECT_EQ(TypeOf("DECIMAL(9,2)", {int64_t{1}, 2.5}), "DECIMAL");
  EXPECT_EQ(TypeOf("INT", {int64_t{1}, "x"}), "VARCHAR") << "whatever came first";
  EXPECT_EQ(TypeOf("TEXT", {"x", sql::Blob{"y"}}), "BLOB");
  EXPECT_EQ(TypeOf("DATETIME", {"2026-12-20 08:00:00"}), "DATETIME");
  EXPECT_EQ(TypeOf("DATE", {"2026-12-20"}), "DATE");
  EXPECT_EQ(TypeOf("DATE", {"gestern \xc3\xbc"}), "VARCHAR") << "the client would not decode it";
  EXPECT_EQ(TypeOf("JSON", {R"({"a":[1]})", int64_t{5}}), "JSON");
  EXPECT_EQ(TypeOf("JSON", {"{"}), "VARCHAR") << "the client would fail";
}

TEST(PlanetscaleResultTest, AnAnswerHasALimit) {
  Result result;
  result.BeginRows({{"a", ""}}, {}, kKnown);
  const sql::Row half = {std::string(kMaxAnswerBytes / 2, 'x')};
  EXPECT_FALSE(result.AddRow(half).has_value());
  const auto error = result.AddRow(half);
  ASSERT_TRUE(error.has_value());
  result.Fail(*error);
  EXPECT_EQ(Written(&result)["error"]["code"], "RESOURCE_EXHAUSTED");
}

}  // namespace
}  // namespace sextant::planetscale

// What clients send, and what they should not.
#include "frontend/hrana/request.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/prng.h"
#include "common/base/text.h"
#include "common/base/utf8.h"

namespace sextant::hrana {
namespace {

using ::testing::HasSubstr;

std::string Refusal(const std::string& request) {
  const absl::StatusOr<Body> body = ParsePipeline(Text(R"({"requests":[)", request, "]}"));
  return body.ok() ? "parsed" : std::string(body.status().message());
}

TEST(HranaRequestTest, AParameterCannotAddressAShard) {
  EXPECT_EQ(Refusal(R"({"type":"execute","stmt":{"sql":"DELETE FROM t","named_args":[
      {"name":"sextant volume","value":{"type":"integer","value":"0"}}]}})"),
            "the name of a parameter cannot contain a blank");
}

TEST(HranaRequestTest, APipeline) {
  const absl::StatusOr<Body> body = ParsePipeline(R"({"baton":"b","unknown":1,"requests":[
    {"type":"store_sql","sql_id":7,"sql":"SELECT ?, :b"},
    {"type":"execute","stmt":{"sql_id":7,"args":[{"type":"null"}],"want_rows":false,
      "named_args":[{"name":"b","value":{"type":"integer","value":"1"}}]}},
    {"type":"batch","batch":{"steps":[{"stmt":{"sql":"a"}},
      {"stmt":{"sql":"b"},"condition":{"type":"not","cond":{"type":"ok","step":0}}}]}},
    {"type":"sequence","sql":"c; d"},{"type":"get_autocommit"},{"type":"close"}]})");
  ASSERT_TRUE(body.ok()) << body.status();
  EXPECT_EQ(body->baton, "b");
  ASSERT_EQ(body->requests.size(), 6u);
  const Stmt& stmt = body->requests[1].steps[0].stmt;
  EXPECT_EQ(stmt.text.id, 7);
  EXPECT_EQ(stmt.args.size(), 1u);
  EXPECT_EQ(stmt.named_args[0].first, "b");
  EXPECT_FALSE(stmt.wants_rows);
  EXPECT_EQ(body->requests[2].steps[1].condition->parts[0].kind, Condition::kOk);
  EXPECT_EQ(body->requests[3].text.sql, "c; d");
}

TEST(HranaRequestTest, AFirstRequestHasNoBaton) {
  EXPECT_EQ(ParsePipeline(R"({"baton":null,"requests":[]})")->baton, "");
  EXPECT_EQ(ParsePipeline("{}")->requests.size(), 0u);
  EXPECT_FALSE(ParsePipeline(R"({"baton":""})").ok());
  EXPECT_FALSE(ParsePipeline(R"({"baton":5})").ok());
}

TEST(HranaRequestTest, RefusedWithTheReason) {
  EXPECT_THAT(Refusal(R"({"type":"dance"})"), HasSubstr("unknown request type dance"));
  EXPECT_THAT(Refusal(R"({"type":"execute"})"), HasSubstr("\"stmt\" must be an object"));
  EXPECT_THAT(Refusal(R"({"type":"execute","stmt":{}})"), HasSubstr("either \"sql\" or"));
  EXPECT_THAT(Refusal(R"({"type":"execute","stmt":{"sql":"a","sql_id":1}})"), HasSubstr("either"));
  EXPECT_THAT(Refusal(R"({"type":"execute","stmt":{"sql":"a","args":{}}})"), HasSubstr("a list"));
  EXPECT_THAT(Refusal(R"({"type":"store_sql","sql":"a"})"), HasSubstr("lacks \"sql_id\""));
  EXPECT_THAT(Refusal(R"({"type":"close_sql","sql_id":2147483648})"), HasSubstr("32-bit integer"));
  EXPECT_THAT(Refusal(R"({"type":"batch","batch":{"steps":[{"stmt":{"sql":"a"},
                          "condition":{"type":"ok","step":0}}]}})"),
              HasSubstr("must refer to an earlier step"));
  EXPECT_THAT(std::string(ParsePipeline("[1]").status().message()), HasSubstr("a JSON object"));
  EXPECT_THAT(std::string(ParsePipeline("{\"a\":\"\xff\"}").status().message()),
              HasSubstr("not JSON in UTF-8"));
}

TEST(HranaRequestTest, NestedConditionsHaveALimit) {
  const auto nested = [](int depth) {
    std::string condition = R"({"type":"is_autocommit"})";
    for (int i = 0; i < depth; ++i) {
      condition = Text(R"({"type":"not","cond":)", condition, "}");
    }
    return Text(R"({"type":"batch","batch":{"steps":[{"stmt":{"sql":"a"},"condition":)", condition,
                "}]}}");
  };
  EXPECT_EQ(Refusal(nested(60)), "parsed");
  EXPECT_THAT(Refusal(nested(64)), HasSubstr("nested more than 64 deep"));
  EXPECT_THAT(Refusal(nested(200)), HasSubstr("nested more than 64 deep"));
  EXPECT_THAT(Refusal(nested(20'000)), HasSubstr("nested more than 256 deep"));
}

// Whatever comes is parsed or refused.
TEST(HranaRequestTest, RandomInput) {
  const std::string seeds[] = {
      R"({"baton":"x","requests":[{"type":"execute","stmt":{"sql":"a","args":[{"type":"integer","value":"1"},{"type":"blob","base64":"YQ"}]}}]})",
      R"({"requests":[{"type":"batch","batch":{"steps":[{"stmt":{"sql_id":1}},{"condition":{"type":"and","conds":[{"type":"error","step":0}]},"stmt":{"sql":"b","want_rows":true}}]}}]})",
      R"({"batch":{"steps":[{"condition":{"type":"or","conds":[{"type":"ok","step":0}]},"stmt":{"sql":"c","named_args":[{"name":"n","value":{"type":"float","value":1e3}}]}}]}})"};
  const std::string parts[] = {"{}",
                               "[]",
                               "null",
                               "-1",
                               "1e999",
                               "\"\\ud800\"",
                               "{",
                               "]",
                               "\"",
                               ",",
                               "18446744073709551616",
                               "\xc3",
                               "true",
                               "\"type\":"};
  Prng prng(11);
  int parsed = 0;
  for (int round = 0; round < 20'000; ++round) {
    std::string text = seeds[prng.Below(std::size(seeds))];
    for (uint64_t i = prng.Below(4); i > 0; --i) {
      const size_t at = prng.Below(text.size());
      const size_t length = prng.Below(2) == 0 ? 0 : prng.Below(8);
      text.replace(at, length, parts[prng.Below(std::size(parts))]);
    }
    for (const absl::StatusOr<Body>& body : {ParsePipeline(text), ParseCursor(text)}) {
      parsed += body.ok() ? 1 : 0;
      ASSERT_TRUE(body.ok() || absl::IsInvalidArgument(body.status())) << text;
    }
  }
  EXPECT_GT(parsed, 1000);
}

}  // namespace
}  // namespace sextant::hrana

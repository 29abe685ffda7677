// What is read from a client, and what is given back to it.
#include "frontend/planetscale/message.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/text.h"

namespace sextant::planetscale {
namespace {

using ::testing::HasSubstr;

std::string Problem(std::string_view body) {
  return std::string(View(ParseExecute(body).status().message()));
}

TEST(PlanetscaleMessageTest, ASessionComesBackAsItWas) {
  SessionToken token;
  EXPECT_EQ(ParseToken(TokenText(token))->settings.row_count, -1);
  token.settings = {.is_autocommit = false, .last_insert_id = INT64_MIN, .row_count = 7};
  token.open = "a-_b";
  const absl::StatusOr<SessionToken> open = ParseToken(TokenText(token));
  ASSERT_TRUE(open.ok()) << open.status();
  EXPECT_FALSE(open->settings.is_autocommit);
  EXPECT_EQ(open->settings.last_insert_id, INT64_MIN);
  EXPECT_EQ(open->settings.row_count, 7);
  EXPECT_EQ(open->open, "a-_b");
  token.settings.variables = {
      {"@a", 0.5}, {"@b", sql::Blob{"."}}, {"@c", "v"}, {"sql_select_limit", int64_t{3}}};
  EXPECT_EQ(ParseToken(TokenText(token))->settings.variables, token.settings.variables);
  SessionToken forged{.settings = {.variables = {{"sql_mode", "'"}}}};
  EXPECT_FALSE(ParseToken(TokenText(forged)).ok());
  token.open = "";
  token.lost = "it is 1.5 s late. @!";
  EXPECT_EQ(ParseToken(TokenText(token))->lost, token.lost);
  for (const char* text : {"", "1", "1.0.0", "2.0.0.", "1.x.0.", "1.0.0.x", "1.0.0.@"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(ParseToken(text).status())) << text;
  }
}

TEST(PlanetscaleMessageTest, ABodyHasAStatementAndPerhapsASession) {
  EXPECT_EQ(ParseExecute(R"({"query":"SELECT 1","session":null})")->query, "SELECT 1");
  EXPECT_EQ(ParseExecute(R"({"query":"a","session":"1.5.0."})")->session.settings.last_insert_id,
            5);
  EXPECT_THAT(Problem("{"), HasSubstr("not JSON in UTF-8"));
  EXPECT_THAT(Problem("[]"), HasSubstr("not a JSON object"));
  EXPECT_THAT(Problem(R"({"query":1})"), HasSubstr("\"query\" must be a string"));
  EXPECT_THAT(Problem(R"({"query":"a","session":42})"), HasSubstr("\"session\""));
  EXPECT_THAT(Problem(R"({"query":"\ud800"})"), HasSubstr("not JSON in UTF-8")) << "half a letter";
}

TEST(PlanetscaleMessageTest, ErrorsHaveMysqlsNumbersWhereVitessHasThem) {
  EXPECT_EQ(ErrorText({.number = 1062, .state = "23000", .message = "there is \"one\""}),
            "{\"code\":\"ALREADY_EXISTS\",\"message\":\"there is \\\"one\\\" (errno 1062) "
            "(sqlstate 23000)\"}");
}

}  // namespace
}  // namespace sextant::planetscale

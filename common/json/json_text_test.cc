// JsonText: any text becomes JSON.
#include "common/json/json_text.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace sextant {
namespace {

TEST(JsonTextTest, WritesWhatIsNoUtf8AsAReplacement) {
  EXPECT_EQ(JsonText(nlohmann::json("caf\xe9")), "\"caf\xef\xbf\xbd\"");
  EXPECT_EQ(JsonText(nlohmann::ordered_json{{"b", "\xff"}, {"a", "\xe6\x9d\xb1"}}, 1),
            "{\n \"b\": \"\xef\xbf\xbd\",\n \"a\": \"\xe6\x9d\xb1\"\n}");
}

TEST(JsonTextTest, ReadsNothingDeeperThanTheLimit) {
  const auto nested = [](size_t depth) {
    return std::string(depth, '[') + std::string(depth, ']');
  };
  EXPECT_EQ(JsonText(ParseJson(nested(kMaxJsonDepth))), nested(kMaxJsonDepth));
  EXPECT_THROW(ParseJson(nested(kMaxJsonDepth + 1)), nlohmann::json::parse_error);
  EXPECT_TRUE(TryParseJson<nlohmann::ordered_json>(nested(100'000)).is_discarded());
}

}  // namespace
}  // namespace sextant

// JsonDocument: what it reads, and its limits.
#include "frontend/json_document.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/support/repeated.h"
#include "tests/support/sql/memory_limit.h"

namespace sextant::frontend {
namespace {

using ::sextant::testing::Repeated;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(JsonDocumentTest, FindsMembersBehindNestedValues) {
  const auto document = JsonDocument::Parse(
      R"({"a":{"b":[[],{"c":1}]},"list":[1,[2,3],{},4.5,18446744073709551615],"c":"old",
          "c":"\u00e4\"[","none":null,"yes":true})");
  ASSERT_TRUE(document.ok()) << document.status();
  const JsonValue& root = document->root();
  EXPECT_EQ(root.FindText("c"), "ä\"[");
  EXPECT_EQ(root.Find("b"), nullptr);
  EXPECT_EQ(root.Find("none"), nullptr);
  EXPECT_EQ(root.Find("yes")->boolean(), true);
  std::vector<double> numbers;
  std::vector<int64_t> integers;
  for (const JsonValue& value : *root.Find("list")) {
    numbers.push_back(value.number().value_or(0));
    integers.push_back(value.integer().value_or(0));
  }
  EXPECT_THAT(numbers, ElementsAre(1, 0, 0, 4.5, 0x1p64));
  EXPECT_THAT(integers, ElementsAre(1, 0, 0, 0, 0));
  EXPECT_TRUE(root.begin() == root.end()) << "an object has no elements";
}

TEST(JsonDocumentTest, NestingHasALimit) {
  EXPECT_TRUE(JsonDocument::Parse(Repeated("[", 256) + Repeated("]", 256)).ok());
  EXPECT_TRUE(JsonDocument::Parse("\"\\\"" + Repeated("[", 300) + "\"").ok());
  for (const std::string& text :
       {Repeated("[", 257) + Repeated("]", 257), Repeated("{\"a\":", 100'000)}) {
    EXPECT_THAT(JsonDocument::Parse(text).status().ToString(),
                HasSubstr("nested more than 256 deep"));
  }
}

TEST(JsonDocumentTest, CountsAgainstTheBudget) {
  const std::string text = "[" + Repeated("0,", 100'000) + "0]";
  const int64_t before = sql::HeapBudget().used();
  {
    const auto document = JsonDocument::Parse(text);
    ASSERT_TRUE(document.ok());
    EXPECT_NEAR(sql::HeapBudget().used() - before, 100'000 * 18, 20'000);
  }
  EXPECT_EQ(sql::HeapBudget().used(), before);
  const sql::ScopedMemoryLimit limit(1 << 20);
  EXPECT_THAT(JsonDocument::Parse(text).status().ToString(), HasSubstr("--sql-memory"));
}

}  // namespace
}  // namespace sextant::frontend

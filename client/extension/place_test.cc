// What URIs mean, and which are refused.
#include "client/extension/place.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/status_matchers.h"

namespace sextant::extension {
namespace {

using ::sextant::testing::StatusIs;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr auto kInvalid = absl::StatusCode::kInvalidArgument;

TEST(PlaceTest, OneNodeOrSeveral) {
  const auto place = ParsePlace("a:1,[::1]:7010", {{"vfs", "sextant"}}, absl::Now());
  ASSERT_OK(place.status());
  EXPECT_THAT(place->endpoints, ElementsAre("a:1", "[::1]:7010"));
  EXPECT_EQ(place->reads_from, client::Preference::kWriter);
  EXPECT_FALSE(place->as_of.has_value());
}

TEST(PlaceTest, ADatabaseAtMachines) {
  const auto place = ParsePlace("a:1/shop,[::1]:1/shop", {}, absl::Now());
  ASSERT_OK(place.status());
  EXPECT_THAT(place->endpoints, ElementsAre("a:1/shop", "[::1]:1/shop"));
  for (const char* name : {"a/shop", "a:1/", "a:1/shop/x", "/shop"}) {
    EXPECT_THAT(ParsePlace(name, {}, absl::Now()).status(), StatusIs(kInvalid)) << name;
  }
}

TEST(PlaceTest, MomentsAreWrittenAsForTheCommand) {
  const absl::Time now = absl::FromUnixSeconds(1'000'000);
  EXPECT_EQ(ParsePlace("a:1", {{"as_of", "17"}}, now)->as_of->lsn, 17);
  EXPECT_EQ(ParsePlace("a:1", {{"as_of", "-30s"}}, now)->as_of->time, now - absl::Seconds(30));
  EXPECT_EQ(ParsePlace("a:1", {{"as_of", "1970-01-01T00:00:05Z"}}, now)->as_of->time,
            absl::FromUnixSeconds(5));
  EXPECT_THAT(ParsePlace("a:1", {{"as_of", "yesterday"}}, now).status(),
              StatusIs(kInvalid, HasSubstr("'yesterday' is not an LSN")));
}

TEST(PlaceTest, WhatIsNoAddressIsRefused) {
  for (const char* name : {"", "a", "a:", ":1", "a:0", "a:70000", "a:b", "/var/a:1", "a:1,b"}) {
    EXPECT_THAT(ParsePlace(name, {}, absl::Now()).status(),
                StatusIs(kInvalid, HasSubstr("file:HOST:PORT?vfs=sextant")))
        << name;
  }
}

TEST(PlaceTest, AWrongParameterIsNamedButNotItsValue) {
  EXPECT_THAT(ParsePlace("a:1", {{"login", "ann:secret"}}, absl::Now()).status(),
              StatusIs(kInvalid, AllOf(HasSubstr("no parameter login"), Not(HasSubstr("secret")))));
  EXPECT_THAT(ParsePlace("a:1", {{"immutable", "1"}}, absl::Now()).status(), StatusIs(kInvalid));
}

}  // namespace
}  // namespace sextant::extension

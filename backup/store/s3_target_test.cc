// S3Target against a small server of our own.
#include "backup/store/s3_target.h"

#include <gmock/gmock.h>

#include <cstdlib>

#include "common/base/text.h"
#include "tests/support/s3_server.h"
#include "tests/support/status_matchers.h"

namespace sextant::backup {
namespace {

using ::testing::HasSubstr;
using testing::StatusIs;

TEST(S3TargetTest, HoldsObjectsUnderItsPrefix) {
  S3Server server;
  const auto target = server.Open("s3://bucket/some/place/");
  const auto other = server.Open("s3://bucket/some");
  EXPECT_TRUE(target->List("")->empty());
  const std::string large(3 << 20, 'x');
  ASSERT_OK(target->Put("v/large", large));
  EXPECT_EQ(*target->Get("v/large"), large);
  for (int i = 0; i < 8; ++i) ASSERT_OK(target->Put(Text("v/log/", i), Text(i)));
  ASSERT_OK(other->Put("thing", ""));
  EXPECT_EQ(target->List("v/log/")->size(), 8u) << "more than one page of them";
  EXPECT_EQ(target->List("")->size(), 9u);
  EXPECT_EQ(other->List("")->size(), 10u);
  EXPECT_EQ(*other->Get("place/v/log/3"), "3");
  ASSERT_OK(target->Delete("v/log/3"));
  ASSERT_OK(target->Delete("v/log/3"));
  EXPECT_THAT(target->Get("v/log/3"), StatusIs(absl::StatusCode::kNotFound));
}

TEST(S3TargetTest, ListsFoldersWithoutReadingThroughThem) {
  S3Server server;
  const auto store = server.Open("s3://bucket/place");
  for (int i = 0; i < 30; ++i) ASSERT_OK(store->Put(Text("a/", i), ""));
  for (const char* name : {"a-b/1", "a0/1", "file", "z/deep/1"}) ASSERT_OK(store->Put(name, ""));
  EXPECT_THAT(*store->ListFolders(), ::testing::ElementsAre("a", "a-b", "a0", "z"));
  EXPECT_EQ(server.listings(), 2);
}

TEST(S3TargetTest, OnlyOneCallerCreatesAFolder) {
  S3Server server;
  const auto store = server.Open("s3://bucket");
  ASSERT_OK(store->Put("copied/1", ""));
  EXPECT_THAT(store->CreateFolder("copied"), StatusIs(absl::StatusCode::kAlreadyExists));
  server.SetListingsStale();  // as for two callers that both list before either writes
  ASSERT_OK(store->CreateFolder("new"));
  EXPECT_THAT(store->CreateFolder("new"), StatusIs(absl::StatusCode::kAlreadyExists));
}

TEST(S3TargetTest, SaysWhyItCannot) {
  S3Server server;
  EXPECT_THAT(server.Open("s3://bucket", "wrong")->Put("a", "b"),
              StatusIs(absl::StatusCode::kPermissionDenied, HasSubstr("SignatureDoesNotMatch")));
  server.SetFull();
  EXPECT_THAT(server.Open("s3://bucket")->Put("a", "b"),
              StatusIs(absl::StatusCode::kResourceExhausted, HasSubstr("s3://bucket/a")));
}

TEST(S3TargetTest, TakesItsAccessFromTheUsualVariables) {
  for (const char* name :
       {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_REGION",
        "AWS_DEFAULT_REGION", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}) {
    unsetenv(name);
  }
  EXPECT_THAT(S3AccessFromEnvironment(),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("AWS_ACCESS_KEY_ID")));
  setenv("AWS_ACCESS_KEY_ID", "a", 1);
  setenv("AWS_SECRET_ACCESS_KEY", "b", 1);
  EXPECT_THAT(S3AccessFromEnvironment(),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("AWS_REGION")));
  setenv("AWS_DEFAULT_REGION", "eu-central-1", 1);
  EXPECT_EQ(S3AccessFromEnvironment()->region, "eu-central-1");
  setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:1/", 1);
  EXPECT_EQ(S3AccessFromEnvironment()->endpoint, "http://127.0.0.1:1");
}

}  // namespace
}  // namespace sextant::backup

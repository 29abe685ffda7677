// S3Target against a small server of our own.
#include "backup/store/s3_target.h"

#include <gmock/gmock.h>

#include <cstdlib>
#include <fstream>

#include "common/base/text.h"
#include "tests/support/s3_server.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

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

TEST(S3TargetTest, ARepeatedRequestKnowsItsOwnFolderFromAnothers) {
  S3Server server;
  const auto store = server.Open("s3://bucket");
  server.SetListingsStale();
  const S3Server::Fault listing{S3Server::kNoFault};
  const S3Server::Fault conflict{409, "<Code>ConditionalRequestConflict</Code>"};
  const S3Server::Fault faults[] = {
      {.status = 500, .is_performed = true}, {.status = 0, .is_performed = true}, conflict};
  for (const S3Server::Fault& fault : faults) {
    const std::string name = Text("after-", fault.status);
    server.SetFaults({listing, fault});
    EXPECT_OK(store->CreateFolder(name)) << name;
    server.SetFaults({listing, fault});
    EXPECT_THAT(store->CreateFolder(name), StatusIs(absl::StatusCode::kAlreadyExists)) << name;
  }
  std::deque<S3Server::Fault> conflicts(S3Server::kAttempts, conflict);
  conflicts.push_front(listing);
  server.SetFaults(conflicts);
  EXPECT_THAT(store->CreateFolder("nobodys"), StatusIs(absl::StatusCode::kUnavailable));
}

TEST(S3TargetTest, APutAndADeletionSurviveALostAnswer) {
  S3Server server;
  const auto target = server.Open("s3://bucket");
  server.SetFaults({{.status = 500, .is_performed = true}});
  ASSERT_OK(target->Put("a", "bytes"));
  EXPECT_EQ(target->Get("a").value_or(""), "bytes");
  server.SetFaults({{.status = 500, .is_performed = true}});
  ASSERT_OK(target->Delete("a"));
  EXPECT_THAT(target->Get("a"), StatusIs(absl::StatusCode::kNotFound));
}

TEST(S3TargetTest, SaysWhyItCannot) {
  S3Server server;
  EXPECT_THAT(server.Open("s3://bucket", "wrong")->Put("a", "b"),
              StatusIs(absl::StatusCode::kPermissionDenied, HasSubstr("SignatureDoesNotMatch")));
  server.SetFull();
  EXPECT_THAT(server.Open("s3://bucket")->Put("a", "b"),
              StatusIs(absl::StatusCode::kResourceExhausted, HasSubstr("s3://bucket/a")));
}

TEST(S3TargetTest, RepeatsARequestAfterTransientFailures) {
  S3Server server;
  const auto target = server.Open("s3://bucket");
  server.SetFaults({{500}, {503}, {429}, {400, "<Code>RequestTimeout</Code>"}});
  ASSERT_OK(target->Put("a", "bytes"));
  server.SetFaults({{502, "not the object"}, {0}});
  EXPECT_EQ(target->Get("a").value_or(""), "bytes");
  EXPECT_EQ(server.requests(), 8);
}

TEST(S3TargetTest, GivesUp) {
  S3Server server;
  const auto target = server.Open("s3://bucket");
  server.SetFaults(std::deque<S3Server::Fault>(100, {503, "<Code>SlowDown</Code>"}));
  EXPECT_THAT(target->Get("a"), StatusIs(absl::StatusCode::kUnavailable, HasSubstr("SlowDown")));
  EXPECT_EQ(server.requests(), S3Server::kAttempts);
  for (const int status : {400, 403, 404, 501, 507}) {
    server.SetFaults({{status}});
    EXPECT_FALSE(target->Put("a", "b").ok()) << status << " is final";
  }
}

TEST(S3TargetTest, AListGoesOnAfterAnEmptyPage) {
  S3Server server;
  const auto store = server.Open("s3://bucket/place");
  for (int i = 0; i < 10; ++i) ASSERT_OK(store->Put(Text("file-", i), ""));
  ASSERT_OK(store->Put("last/1", ""));
  server.SetEmptyPages();
  EXPECT_EQ(store->List("")->size(), 11u);
  EXPECT_THAT(*store->ListFolders(), ::testing::ElementsAre("last"));
}

TEST(S3TargetTest, WhatIsNoWholeListIsAnError) {
  S3Server server;
  const auto store = server.Open("s3://bucket");
  server.SetFaults({{200, "<html>Welcome</html>"}});
  EXPECT_THAT(store->List(""), StatusIs(absl::StatusCode::kDataLoss));
  const std::string truncated = "<ListBucketResult><IsTruncated>true</IsTruncated>";
  server.SetFaults({{200, truncated}});
  EXPECT_THAT(store->List(""), StatusIs(absl::StatusCode::kUnavailable));
  const S3Server::Fault stuck{200, truncated + "<NextContinuationToken>a</NextContinuationToken>"};
  server.SetFaults({stuck, stuck});
  EXPECT_THAT(store->List(""), StatusIs(absl::StatusCode::kUnavailable));
}

TEST(S3TargetTest, ABucketWithADotIsNoHostName) {
  const S3Access amazon{.region = "eu-x-1"};
  EXPECT_EQ(BucketUrl(amazon, "a-b"), "https://a-b.s3.eu-x-1.amazonaws.com/");
  EXPECT_EQ(BucketUrl(amazon, "a.b"), "https://s3.eu-x-1.amazonaws.com/a.b/");
}

void ClearAwsVariables() {
  for (const char* name : {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN",
                           "AWS_SHARED_CREDENTIALS_FILE", "AWS_PROFILE", "AWS_REGION",
                           "AWS_DEFAULT_REGION", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}) {
    unsetenv(name);
  }
}

TEST(S3TargetTest, ReadsAProfileOfTheCredentialsFileEachTime) {
  const testing::TemporaryFolder folder;
  const std::string path = folder.path() + "/credentials";
  ClearAwsVariables();
  setenv("AWS_REGION", "eu-x-1", 1);
  setenv("AWS_SHARED_CREDENTIALS_FILE", path.c_str(), 1);
  setenv("AWS_PROFILE", "ours", 1);
  EXPECT_THAT(S3AccessFromEnvironment(),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr(path)));
  std::ofstream(path) << "[default]\naws_access_key_id=a\naws_secret_access_key=b\n";
  EXPECT_THAT(S3AccessFromEnvironment(),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("[ours]")));
  std::ofstream(path) << "[ours]\r\nAWS_ACCESS_KEY_ID = c\r\naws_secret_access_key = d=\r\n"
                         "# aws_session_token = e\n[other]\naws_session_token = f";
  const absl::StatusOr<S3Access> access = S3AccessFromEnvironment();
  ASSERT_OK(access);
  EXPECT_THAT(*CurrentCredentials(*access), ::testing::FieldsAre("c", "d=", ""));
  std::ofstream(path)
      << "[ours]\naws_access_key_id=g\naws_secret_access_key=h\naws_session_token=i";
  EXPECT_THAT(*CurrentCredentials(*access), ::testing::FieldsAre("g", "h", "i"));
  setenv("AWS_ACCESS_KEY_ID", "j", 1);
  setenv("AWS_SECRET_ACCESS_KEY", "k", 1);
  EXPECT_EQ(CurrentCredentials(*S3AccessFromEnvironment())->key_id, "j") << "variables come first";
}

TEST(S3TargetTest, TakesItsAccessFromTheUsualVariables) {
  ClearAwsVariables();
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

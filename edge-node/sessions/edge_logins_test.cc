// Who is let in at the edge, by the users of a database and their routes.
#include "edge-node/sessions/edge_logins.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/auth/user_table.h"
#include "tests/support/await.h"
#include "tests/support/two_nodes_testing.h"

namespace sextant::edge {
namespace {

using testing::Await;
using ::testing::HasSubstr;

class EdgeLoginsTest : public ::testing::Test {
 protected:
  EdgeLoginsTest() {
    node_.Become("writer", 1);
    regions_.SetRegion("eu", {node_.address()});
    SetRoute(kEverybody, {"eu"});
  }
  void SetRoute(const std::string& user, const std::vector<std::string>& regions) {
    regions_.WithRouter([&](Router& router) { router.SetRoute(user, {.regions = regions}); });
  }
  void Manage(const std::string& sql, std::vector<client::Value> parameters = {}) {
    client::Request request{.manages_users = true};
    request.statements.push_back({sql, std::move(parameters)});
    ASSERT_OK(client::Client({node_.address()}).NewSession()->Execute(std::move(request)));
  }
  void Add(const std::string& name, const std::string& role, const std::string& password) {
    Manage(auth::kMakeUserTable);
    const auth::SecretHashes hashes = auth::HashSecret(password);
    Manage("INSERT INTO main._sextant_user VALUES(?, ?, ?, ?)",
           {name, role, client::Blob{hashes.sha256}, client::Blob{hashes.sha1}});
  }
  bool AwaitLogin(const std::string& user, const std::string& password) {
    return Await([&] { return logins_.WithPassword(user, password).ok(); });
  }

  sql::MemoryVolume volume_;
  client::FakeNode node_{"eu-1", &volume_, /*has_channel=*/true};
  Regions regions_;
  std::atomic<int> changes_{0};
  absl::Status routes_known_;
  EdgeLogins logins_{&regions_, /*needs_login=*/false, [this] { return routes_known_; },
                     [this] { ++changes_; }};
};

TEST_F(EdgeLoginsTest, WithoutUsersEverybodyIsLetInOnceThatIsKnown) {
  EXPECT_TRUE(absl::IsUnavailable(logins_.WithoutLogin().status()));
  logins_.Start();
  ASSERT_TRUE(Await([&] { return logins_.WithoutLogin().ok(); }));
  EXPECT_FALSE(logins_.IsLoginRequired());
}

TEST_F(EdgeLoginsTest, UsersAreThoseOfTheDatabase) {
  Add("ann", "reader", "sesame");
  logins_.Start();
  ASSERT_TRUE(AwaitLogin("ANN", "sesame"));
  const absl::StatusOr<auth::Login> ann = logins_.WithToken("sesame");
  ASSERT_OK(ann);
  EXPECT_EQ(ann->role, auth::Role::kReader);
  EXPECT_TRUE(absl::IsUnauthenticated(logins_.WithPassword("ann", "open").status()));
  EXPECT_TRUE(absl::IsUnauthenticated(logins_.WithoutLogin().status()));
  const int before = changes_;
  Manage("UPDATE main._sextant_user SET role = 'writer'");
  EXPECT_TRUE(Await([&] { return changes_ > before; }));
  EXPECT_FALSE(logins_.Check(*ann).ok());
}

TEST_F(EdgeLoginsTest, WhoHasNoRouteIsNotLetIn) {
  Add("ann", "writer", "sesame");
  logins_.Start();
  ASSERT_TRUE(AwaitLogin("ann", "sesame"));
  regions_.WithRouter([](Router& router) { router.RemoveRoute(kEverybody); });
  const absl::Status refused = logins_.WithPassword("ann", "sesame").status();
  EXPECT_TRUE(absl::IsUnauthenticated(refused));
  EXPECT_THAT(refused.message(), HasSubstr("user ann has no route"));
  routes_known_ = absl::UnavailableError("etcd is gone");
  EXPECT_EQ(logins_.WithPassword("ann", "sesame").status().message(), "etcd is gone");
}

TEST_F(EdgeLoginsTest, WhatIsKnownCountsOnWhenNoRegionAnswers) {
  Add("ann", "writer", "sesame");
  logins_.Start();
  ASSERT_TRUE(AwaitLogin("ann", "sesame"));
  node_.Kill();
  EXPECT_TRUE(Await(
      [&] { return regions_.WithRouter([](Router& router) { return !router.Answers("eu"); }); }));
  EXPECT_OK(logins_.WithPassword("ann", "sesame"));
}

}  // namespace
}  // namespace sextant::edge

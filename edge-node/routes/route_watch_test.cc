// Routes in a real etcd, which comes and goes.
#include "edge-node/routes/route_watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/routes/route_record.h"
#include "tests/support/etcd_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::edge {
namespace {

using testing::Await;
using ::testing::HasSubstr;

std::string Value(const std::vector<std::string>& regions) {
  return ToValue(RouteRecord{.regions = regions});
}

TEST(RouteRecordTest, RecordsComeBackAsTheyWere) {
  const RouteRecord record{.regions = {"eu", "us"},
                           .expires = absl::FromUnixSeconds(1'800'000'000)};
  const auto route = ParseRoute(ToValue(record));
  ASSERT_OK(route);
  EXPECT_EQ(route->regions, record.regions);
  EXPECT_EQ(route->expires, record.expires);
  const auto region = ParseRegion(ToValue(std::vector<std::string>{"10.0.0.1:7010"}));
  ASSERT_OK(region);
  EXPECT_EQ(*region, std::vector<std::string>{"10.0.0.1:7010"});
  for (const char* text : {"", "[]", "{}", R"({"regions":[]})", R"({"regions":[1]})",
                           R"({"regions":["eu"],"expires":"soon"})"}) {
    EXPECT_FALSE(ParseRoute(text).ok()) << text;
  }
}

class RouteWatchTest : public ::testing::Test {
 protected:
  void Watch() {
    watch_.reset();
    watch_ = std::make_unique<RouteWatch>(EtcdOptions{{etcd_->address()}},
                                          std::set<std::string>{"fixed"}, &regions_);
  }
  void Put(const std::string& user, const std::vector<std::string>& regions) {
    ASSERT_TRUE(Await([&] {  // its disk may be busy
      return EtcdClient({etcd_->address()}).Put(Text(kRoutes, user), Value(regions)).ok();
    }));
  }
  std::string First(const std::string& user) {
    return regions_.WithRouter([&](const Router& router) {
      const auto route = router.routes().find(user);
      return route == router.routes().end() ? "" : route->second.regions[0];
    });
  }
  bool AwaitFirst(const std::string& user, const std::string& region) {
    return Await([&] { return First(user) == region; });
  }
  bool AwaitWatch() {
    return Await([&] { return !watch_->view().lost.has_value(); });
  }

  std::unique_ptr<EtcdProcess> etcd_;
  Regions regions_;
  std::unique_ptr<RouteWatch> watch_;
};

TEST_F(RouteWatchTest, ARestartedEdgeKnowsOfAPromotion) {
  SKIP_WITHOUT_ETCD();
  etcd_ = std::make_unique<EtcdProcess>();
  const ClaimRecord promotion{VolumeId(0xf123456789abcdef), {VolumeEpoch(207'000), "us"}};
  {
    Regions before;
    const RouteWatch watch({.members = {etcd_->address()}}, {}, &before);
    before.WithRouter([&](Router& router) { router.Learn(promotion.volume, promotion.claim); });
    ASSERT_TRUE(Await([&] {
      const auto stored = EtcdClient({etcd_->address()}).Read(kClaims);
      return stored.ok() && stored->entries.size() == 1;
    }));
  }
  Watch();
  ASSERT_TRUE(Await([&] { return watch_->CheckKnown().ok(); }));
  EXPECT_EQ(
      regions_.WithRouter([&](Router& router) { return router.claims().Of(promotion.volume); }),
      promotion.claim);
  EXPECT_FALSE(ParseClaim(R"({"volume":"x","epoch":1,"writer":""})").ok());
}

TEST_F(RouteWatchTest, RoutesFollowEtcdAndOutliveIt) {
  SKIP_WITHOUT_ETCD();
  etcd_ = std::make_unique<EtcdProcess>();
  Put("ann", {"eu"});
  Watch();
  ASSERT_TRUE(AwaitFirst("ann", "eu"));
  Put("ann", {"us"});
  Put("bob", {"eu"});
  EXPECT_TRUE(AwaitFirst("ann", "us"));
  EXPECT_TRUE(AwaitFirst("bob", "eu"));
  ASSERT_OK(EtcdClient({etcd_->address()}).Remove(Text(kRoutes, "bob")));
  EXPECT_TRUE(AwaitFirst("bob", ""));
  ASSERT_OK(EtcdClient({etcd_->address()}).Put(Text(kRoutes, "ann"), "nonsense"));
  EXPECT_TRUE(Await([&] { return !watch_->view().trouble.empty(); }));
  EXPECT_THAT(watch_->view().trouble, HasSubstr("the route of ann is not understood"));
  EXPECT_EQ(First("ann"), "us");

  etcd_->Kill();
  EXPECT_TRUE(Await([&] { return watch_->view().lost.has_value(); }));
  EXPECT_EQ(First("ann"), "us");
  EXPECT_OK(watch_->CheckKnown());
  etcd_->Start();
  ASSERT_TRUE(AwaitWatch());
  Put("ann", {"ap"});
  EXPECT_TRUE(AwaitFirst("ann", "ap"));
}

// What changed while there was no watch, and is not kept, is found by reading all.
TEST_F(RouteWatchTest, AWatchThatComesTooLateReadsTheWhole) {
  SKIP_WITHOUT_ETCD();
  etcd_ = std::make_unique<EtcdProcess>();
  for (int i = 0; i < 20; ++i) Put("ann", {"eu"});
  Put("bob", {"eu"});
  Watch();
  ASSERT_TRUE(AwaitFirst("bob", "eu"));
  etcd_->Kill();
  etcd_->Forget();
  etcd_->Start();
  Put("ann", {"us"});
  EXPECT_TRUE(AwaitFirst("ann", "us"));
  EXPECT_TRUE(AwaitFirst("bob", ""));
}

TEST_F(RouteWatchTest, AWatchFromBeforeACompactionIsRefused) {
  SKIP_WITHOUT_ETCD();
  etcd_ = std::make_unique<EtcdProcess>();
  EtcdClient client({etcd_->address()});
  Put("ann", {"eu"});
  const auto old = client.Read(kRecords);
  ASSERT_OK(old);
  for (int i = 0; i < 5; ++i) Put("ann", {"us"});
  ASSERT_OK(client.Compact(old->revision + 3));
  EXPECT_TRUE(
      absl::IsOutOfRange(client.Watch(kRecords, old->revision, [](const auto&, int64_t) {})));
}

TEST_F(RouteWatchTest, ADeletionAtTheRevisionOfACompactionIsNotMissed) {
  SKIP_WITHOUT_ETCD();
  etcd_ = std::make_unique<EtcdProcess>();
  EtcdClient client({etcd_->address()});
  Put("ann", {"eu"});
  const auto old = client.Read(kRecords);
  ASSERT_OK(old);
  ASSERT_OK(client.Remove(Text(kRoutes, "ann")));
  ASSERT_OK(client.Compact(old->revision + 1));
  Put("bob", {"eu"});
  const auto stop_at_a_change = [&](const auto& changes, int64_t) {
    if (!changes.empty()) client.CancelWatch();
  };
  EXPECT_TRUE(absl::IsOutOfRange(client.Watch(kRecords, old->revision, stop_at_a_change)));
}

TEST(EtcdOptionsTest, ContradictionsAreRefused) {
  const auto check = [](const EtcdOptions& options) {
    return CheckEtcdOptions(options).ToString();
  };
  EXPECT_EQ(check({{"a:1", "http://[::1]:2379/", "https://a:1"}}), "OK");
  EXPECT_THAT(check({{"a"}}), HasSubstr("is not HOST:PORT"));
  EXPECT_THAT(check({{"ftp://a:1"}}), HasSubstr("is not HOST:PORT"));
  EXPECT_THAT(check({.members = {"http://a:1"}, .ca = "ca.pem"}), HasSubstr("would not use TLS"));
  EXPECT_THAT(check({.members = {"a:1"}, .cert = "a.pem"}), HasSubstr("needs --etcd-ca"));
  EXPECT_THAT(check({.members = {"a:1"}, .ca = "missing.pem"}), HasSubstr("cannot read"));
}

TEST_F(RouteWatchTest, AnEdgeThatNeverSawARouteSaysSo) {
  RouteWatch watch({.members = {"127.0.0.1:1"}}, {}, &regions_);
  ASSERT_TRUE(Await([&] { return watch.view().trouble.find("127.0.0.1:1") != std::string::npos; }));
  EXPECT_THAT(watch.CheckKnown().message(), HasSubstr("has not seen any route yet"));
}

}  // namespace
}  // namespace sextant::edge
